#include "tests/crash/exact/workload.h"

#include "apps/samples/averages/pipeline.h"
#include "apps/samples/word_count/pipeline.h"

#include <weir/operators/store_reader.h>
#include <weir/operators/stream_builder.h>
#include <weir/runtime/json_text.h>
#include <weir/runtime/murmur2.h>

#include <fmt/format.h>

#include <unordered_set>

namespace weir::crash {
namespace {

using Tables = std::map<std::string, Workload::Table>;
using Tally = std::map<std::string, std::int64_t>;

constexpr std::int32_t kWorkloadPartitions = 4;
constexpr Topic<std::string, std::string> kInput{"in"};
constexpr KvStore<std::string, std::int64_t> kCountStore{"counts"};

std::string big_endian(std::int64_t number) {
  std::string bytes(sizeof(number), '\0');
  store_be(bytes.data(), number);
  return bytes;
}

Workload::Table as_table(const Tally& tally) {
  Workload::Table table;
  for (const auto& [key, count] : tally) {
    table.emplace_hint(table.end(), key, big_endian(count));
  }
  return table;
}

std::string letters(std::int64_t number) {
  std::string word = "w";
  for (; number > 0; number /= 26) {
    word += static_cast<char>('a' + number % 26);
  }
  return word;
}

// Keys move among the groups A, B and C, and all end in Z.
Workload regroup_workload(std::int64_t keys) {
  StreamBuilder builder;
  const auto rows = builder.table_from(kInput, KvStore<std::string, std::string>{"rows"});
  rows.group_by([](const std::string& key, const std::string& value) {
        return std::pair(value.substr(0, 1), key);
      })
      .count(kCountStore);
  rows.to_stream().to(Topic<std::string, std::optional<std::string>>{"out"});
  const std::int64_t records = keys * 15 / 2;
  const auto record = [=](std::int64_t i) {
    const char group =
        i >= records - keys ? 'Z' : static_cast<char>('A' + (i % keys + i / keys) % 3);
    return std::pair(letters(i % keys), group + std::to_string(i / keys));
  };
  const auto reference = [=](const Workload& self) {
    Workload::Table last;
    for (std::int64_t i = records - keys; i < records; ++i) {
      last.insert(self.record(i));
    }
    return Tables{{"rows", last},
                  {"counts", as_table({{"A", 0}, {"B", 0}, {"C", 0}, {"Z", keys}})}};
  };
  return {std::move(builder).build(), records, record, reference};
}

// Two passes over the vocabulary.
Workload word_count_workload(std::int64_t keys) {
  const auto record = [=](std::int64_t i) {
    return std::pair(std::to_string(i),
                     letters(2 * i % keys) + " the " + letters((2 * i + 1) % keys));
  };
  const auto reference = [=](const Workload& /*self*/) {
    Tally counts{{"the", keys}};
    for (std::int64_t i = 0; i < 2 * keys; ++i) {
      ++counts[letters(i % keys)];
    }
    return Tables{{"counts", as_table(counts)}};
  };
  return {word_count::count_words("in", "out"), keys, record, reference};
}

// Three quotes per symbol. A row is a format byte, a 192-bit sum in units of 1e-18 and the count.
Workload averages_workload(std::int64_t keys) {
  const auto record = [=](std::int64_t i) {
    return std::pair(letters(i % keys), fmt::format("0.{:03}", i % 997));
  };
  const auto reference = [=](const Workload& self) {
    Tally sums;
    for (std::int64_t i = 0; i < self.records; ++i) {
      sums[letters(i % keys)] += i % 997 * 1'000'000'000'000'000;
    }
    Workload::Table means = as_table(sums);
    for (auto& [symbol, row] : means) {
      row = fmt::format("\x01{}{}{}", std::string(16, '\0'), row, big_endian(3));
    }
    return Tables{{"means", means}};
  };
  return {averages::average_prices("in", "out"), 3 * keys, record, reference};
}

// Lanes number the records of each key, out of partition order, and a table adds the numbers up.
Workload lanes_workload(std::int64_t keys) {
  StreamBuilder builder;
  builder.from(kInput)
      .filter([](const std::string& value) { return value != "0"; })
      .in_lanes(Lanes<std::string, std::int64_t, std::int64_t>{"numbers"},
                [](const Record<std::string, std::string>& input, auto& lane) {
                  lane.state() = lane.state().value_or(0) + 1;
                  lane.forward({.key = input.key, .value = *lane.state()});
                  const bool fails = input.key.starts_with("wzz") && lane.attempt().attempt == 1;
                  return fails ? Outcome::retry({Errc::kTimedOut, "busy"}) : Outcome::ok();
                })
      .group_by_key()
      .reduce(kCountStore, [](std::int64_t sum, std::int64_t number) { return sum + number; })
      .to_stream()
      .to(Topic<std::string, std::int64_t>{"out"});
  const auto record = [=](std::int64_t i) {
    return std::pair(letters(i % keys), std::to_string(i / keys));
  };
  const auto reference = [=](const Workload& /*self*/) {
    Tally sums;
    for (std::int64_t i = 0; i < keys; ++i) {
      sums[letters(i)] = 1 + 2 + 3 + 4;
    }
    return Tables{{"counts", as_table(sums)}};
  };
  return {std::move(builder).build(), 5 * keys, record, reference};
}

Status verify_store(StoreReader& reader, const Workload::Table& expected) {
  auto next = expected.begin();
  Status outcome;
  WEIR_TRY(reader.scan({}, std::nullopt, [&](const StoreReader::Row& row) {
    if (next == expected.end() || next->first != row.key || next->second != row.value) {
      outcome = Error(Errc::kCorrupt, fmt::format("wrong row {}={}", row.key, hex_text(row.value)));
      return false;
    }
    ++next;
    return true;
  }));
  return outcome.ok() && next != expected.end()
             ? Error(Errc::kCorrupt, "missing key " + next->first)
             : outcome;
}

struct OutputSummary {
  std::int64_t offsets = 0;
  std::int64_t records = 0;
  std::unordered_set<std::string> distinct;
  Workload::Table last;
};

Status summarize(Backend& log, const TopicPartition& partition, OutputSummary& output) {
  WEIR_TRY_ASSIGN(const PartitionOffsets ends, log.admin().offsets(partition));
  WEIR_TRY_ASSIGN(const auto source, log.make_source({.read_committed = true}));
  WEIR_TRY(source->assign({partition}));
  WEIR_TRY(source->seek(0, Offset(0)));
  while (source->position(0) < ends.last_stable) {
    WEIR_TRY_ASSIGN(const auto blocks, source->poll(Duration::zero()));
    for (const RecordBlock& block : blocks) {
      WEIR_TRY(block.status);
      for (const RecordView& record : block.records) {
        output.distinct.insert(fmt::format("{}={}", record.key.view(), record.value.view()));
        output.last[std::string(record.key.view())] = record.value.view();
        ++output.records;
      }
    }
  }
  output.offsets += ends.high_watermark.value();
  return {};
}

// The output is the changes of `table`; that of averages has another format.
Status verify_output(Backend& log, const Workload::Table& table, bool is_exactly_once) {
  OutputSummary output;
  for (std::int32_t p = 0; p < kWorkloadPartitions; ++p) {
    WEIR_TRY(summarize(log, {"out", PartitionId(p)}, output));
  }
  const auto is_final = [](const auto& written, const auto& row) {
    return written.first == row.first &&
           (written.second == row.second || written.second.ends_with("\"count\":3}"));
  };
  if (!std::ranges::equal(output.last, table, is_final)) {
    return Error(Errc::kCorrupt, "the last output records differ from the store");
  }
  if (is_exactly_once && std::ssize(output.distinct) != output.records) {
    return Error(Errc::kCorrupt, "the committed output has repeats");
  }
  if (!is_exactly_once && output.offsets != output.records) {
    return Error(Errc::kCorrupt, "the output has transaction markers");
  }
  return {};
}

}  // namespace

Workload make_workload(const std::string& name, std::int64_t keys) {
  const std::map<std::string, Workload (*)(std::int64_t)> factories{
      {"regroup", regroup_workload},
      {"word_count", word_count_workload},
      {"averages", averages_workload},
      {"lanes", lanes_workload}};
  return factories.at(name)(keys);
}

AppOptions workload_options(const std::string& state_dir, const std::string& guarantee) {
  return AppOptions::parse({{"application.id", "exact"},
                            {"state.dir", state_dir},
                            {"processing.guarantee", guarantee}})
      .value();
}

Status write_input(const Workload& workload, Backend& log) {
  WEIR_TRY(log.admin().create_topic({"in", kWorkloadPartitions, {}}));
  WEIR_TRY(log.admin().create_topic({"out", kWorkloadPartitions, {}}));
  WEIR_TRY_ASSIGN(const auto sink, log.make_sink({}));
  WEIR_TRY_ASSIGN(const SinkTopicInfo topic, sink->open_topic("in"));
  for (std::int64_t i = 0; i < workload.records; ++i) {
    const auto [key, value] = workload.record(i);
    const RecordRef record{.key = ByteView(key), .value = ByteView(value), .headers = {}};
    WEIR_TRY(sink->send(topic.handle, partition_for_key(key, topic.partitions), {&record, 1}));
  }
  return sink->flush().status();
}

Status verify_results(const Workload& workload, const AppOptions& options, Backend& log,
                      FileSystem& files) {
  const Tables expected = workload.reference(workload);
  for (const auto& [store, rows] : expected) {
    WEIR_TRY_ASSIGN(
        const auto reader,
        StoreReader::open(log, files, {options.state_dir, options.application_id, store}));
    WEIR_TRY(verify_store(*reader, rows));
  }
  return verify_output(log, expected.rbegin()->second,
                       options.processing_guarantee == "exactly_once_v2");
}

}  // namespace weir::crash
