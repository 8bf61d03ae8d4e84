#pragma once

#include "log/client/kafka/client_config.h"
#include "log/client/kafka/handles.h"

namespace weir::log::kafka {

// Makes every certificate of the user's trust store a trust anchor, as in Java, so that it need not
// contain a root CA.
void trust_intermediate_cas(const ClientConfig& config, rd_kafka_conf_t* conf);

}  // namespace weir::log::kafka
