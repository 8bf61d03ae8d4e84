#pragma once

#include "bench/harness.h"

#include <vector>

namespace weir::bench {

std::vector<Case> append_cases();
std::vector<Case> replay_cases();
std::vector<Case> tail_cases();
std::vector<Case> json_cases();
std::vector<Case> avro_cases();
std::vector<Case> many_consumers_cases();
std::vector<Case> transaction_cases();
std::vector<Case> durable_cases();
std::vector<Case> restart_cases();
std::vector<Case> partitions_cases();
std::vector<Case> word_count_cases();
std::vector<Case> latency_cases();
// None unless the environment variable WEIR_BENCH_KAFKA has the bootstrap servers.
std::vector<Case> kafka_latency_cases();
std::vector<Case> query_cases();
std::vector<Case> app_restart_cases();
std::vector<Case> sessions_cases();

}  // namespace weir::bench
