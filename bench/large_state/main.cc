// The two pipelines of bench/nexmark/large_state.py that Nexmark lacks, and the check of all four.
#include <weir/log/embedded_log.h>
#include <weir/main.h>
#include <weir/runtime/murmur2.h>
#include <weir/runtime/rng.h>

#include <boost/unordered/unordered_flat_map.hpp>
#include <fmt/format.h>

#include <chrono>
#include <fstream>
#include <string>
#include <vector>

namespace weir::bench {
namespace {

using Text = Topic<std::string, std::string>;

constexpr std::int32_t kPartitions = 32;
constexpr std::size_t kUrlBytes = 200;
constexpr std::size_t kProfileBytes = 480;
constexpr std::size_t kRegionBytes = 8;
constexpr std::string_view kUsage =
    "usage: large_state count|join OUTPUT_TOPIC OPTION...\n"
    "       large_state generate-count|generate-join DIR KEYS FROM TO [JSON_DIR]\n"
    "       large_state digest-table|digest-stream DIR TOPIC\n";

// The same for any order of the rows.
class Digest {
 public:
  static std::uint64_t hash(ByteView bytes) { return state::KeyValueStore::hash(bytes); }
  void add(std::uint64_t key_hash, std::uint64_t value_hash) {
    ++rows_;
    sum_ += (key_hash | 1U) * (value_hash ^ (key_hash >> 7U));
  }
  void print() const { fmt::print("{} {:x}\n", rows_, sum_); }

 private:
  std::uint64_t rows_ = 0;
  std::uint64_t sum_ = 0;
};

// Letters that depend only on the seed, and do not compress.
std::string letters(std::uint64_t seed, std::size_t size) {
  Rng rng(seed);
  std::string text(size, ' ');
  std::uint64_t bits = 0;
  for (std::size_t i = 0; i < size; ++i, bits >>= 4U) {
    bits = i % 15 == 0 ? rng.below(std::uint64_t{1} << 60U) : bits;
    text[i] = static_cast<char>('a' + (bits & 15U));
  }
  return text;
}

std::string url_of(std::uint64_t page) {
  return "https://www.example.com/" + letters(page, kUrlBytes - 24);
}

// Writes records to a topic and, for Flink, to a JSON Lines file.
class Input {
 public:
  Input(Backend& log, RecordSink& sink, const std::string& topic, const std::string& json_dir)
      : sink_(sink) {
    log.admin().create_topic({topic, kPartitions, {}}).status().ignore("open_topic() reports it");
    topic_ = sink.open_topic(topic).value().handle;
    if (!json_dir.empty()) {
      json_.open(join_path(json_dir, topic + ".jsonl"));
    }
  }

  Status add(const std::string& key, const std::string& value, Timestamp time) {
    if (json_.is_open()) {
      json_ << R"({"id":")" << key << R"(","text":")" << value << "\"}\n";
      return {};
    }
    const RecordRef record{ByteView(key), ByteView(value), time, {}};
    return sink_.send(topic_, partition_for_key(key, kPartitions), {&record, 1});
  }

 private:
  RecordSink& sink_;
  SinkTopic topic_ = 0;
  std::ofstream json_;
};

struct Workload {
  std::uint64_t keys = 0;
  std::uint64_t from = 0;  // earlier records exist already, and count only in the digest
  std::uint64_t to = 0;
  std::string json_dir;
};

Status generate_visits(Backend& log, RecordSink& sink, const Workload& work, Digest& expected) {
  Input visits(log, sink, "visits", work.json_dir);
  std::vector<std::int64_t> counts(work.keys);
  const Timestamp now = system_clock().now();
  Rng rng(1);
  for (std::uint64_t i = 0; i < work.to; ++i) {
    const std::uint64_t page = rng.below(work.keys);
    ++counts[page];
    WEIR_TRY(i < work.from ? Status() : visits.add(url_of(page), "GET", now));
  }
  for (std::uint64_t page = 0; page < work.keys; ++page) {
    if (std::string count; counts[page] != 0) {
      Serde<std::int64_t>::write(counts[page], count);
      expected.add(Digest::hash(url_of(page)), Digest::hash(count));
    }
  }
  return {};
}

Status generate_orders(Backend& log, RecordSink& sink, const Workload& work, Digest& expected) {
  Input customers(log, sink, "customers", work.json_dir);
  Input orders(log, sink, "orders", work.json_dir);
  const Timestamp now = system_clock().now();
  for (std::uint64_t i = 0; i < work.keys && work.from == 0; ++i) {
    WEIR_TRY(customers.add(std::to_string(i), letters(i, kProfileBytes), now - 1));
  }
  Rng rng(1);
  for (std::uint64_t i = 0; i < work.to; ++i) {
    const std::uint64_t customer = rng.below(work.keys);
    const std::string key = std::to_string(customer);
    const std::string order = fmt::format("order-{}", i);
    expected.add(Digest::hash(key), Digest::hash(letters(customer, kRegionBytes) + order));
    WEIR_TRY(i < work.from ? Status() : orders.add(key, order, now));
  }
  return {};
}

// Prints the digest that the result must have.
Status generate(Backend& log, bool counts, const Workload& work) {
  WEIR_TRY_ASSIGN(const auto sink,
                  log.make_sink({.client_id = "bench", .batch_bytes = 64U << 10U}));
  Digest expected;
  WEIR_TRY((counts ? generate_visits : generate_orders)(log, *sink, work, expected));
  expected.print();
  return sink->flush().status();
}

// Of a table, only the last record of each key counts.
Status digest(Backend& log, const std::string& topic, bool is_table) {
  WEIR_TRY_ASSIGN(const TopicDescription description, log.admin().describe_topic(topic));
  Digest result;
  for (std::int32_t number = 0; number < description.partitions; ++number) {
    const TopicPartition partition{topic, PartitionId(number)};
    WEIR_TRY_ASSIGN(const PartitionOffsets offsets, log.admin().offsets(partition));
    WEIR_TRY_ASSIGN(const auto source, log.make_source({}));
    WEIR_TRY(source->assign({partition}));
    WEIR_TRY(source->seek(0, Offset(0)));
    boost::unordered_flat_map<std::uint64_t, std::uint64_t> table;
    while (source->position(0) < offsets.high_watermark) {
      WEIR_TRY_ASSIGN(const auto blocks, source->poll(std::chrono::seconds(1)));
      for (const RecordBlock& block : blocks) {
        WEIR_TRY(block.status);
        for (const RecordView& record : block.records) {
          const std::uint64_t key = Digest::hash(record.key.view_or_empty());
          const std::uint64_t value = Digest::hash(record.value.view_or_empty());
          is_table ? void(table[key] = value) : result.add(key, value);
        }
      }
    }
    for (const auto& [key, value] : table) {
      result.add(key, value);
    }
  }
  result.print();
  return {};
}

Topology pipeline(bool counts, const std::string& output) {
  StreamBuilder builder;
  if (counts) {
    builder.from(Text{"visits"})
        .group_by_key()
        .count(KvStore<std::string, std::int64_t>{"visits"})
        .to_stream()
        .to(Topic<std::string, std::int64_t>::named(output));
  } else {
    builder.from(Text{"orders"})
        .join(builder.table_from(Text{"customers"}, KvStore<std::string, std::string>{"customers"}),
              [](const std::string& order, const std::string& profile) {
                return profile.substr(0, kRegionBytes) + order;
              })
        .to(Text::named(output));
  }
  return std::move(builder).build();
}

Status run_tool(const std::vector<std::string>& words) {
  WEIR_TRY_ASSIGN(const auto log, log::EmbeddedLog::open(words[2], {}));
  if (words[1].starts_with("digest-")) {
    WEIR_TRY(digest(*log, words[3], words[1] == "digest-table"));
  } else {
    WEIR_TRY(generate(*log, words[1] == "generate-count",
                      {std::stoull(words[3]), std::stoull(words[4]), std::stoull(words[5]),
                       words.size() > 6 ? words[6] : ""}));
  }
  return log->close();
}

int run(int argc, char** argv) {
  const std::vector<std::string> words(argv, argv + argc);
  if (argc > 2 && (words[1] == "count" || words[1] == "join")) {
    AppOptions options;
    options.application_id = words[2];
    return run_main(argc - 2, argv + 2, pipeline(words[1] == "count", words[2]), options);
  }
  if ((argc != 4 || !words[1].starts_with("digest-")) &&
      (argc < 6 || !words[1].starts_with("generate-"))) {
    fmt::print(stderr, "{}", kUsage);
    return 2;
  }
  const Status done = run_tool(words);
  if (!done.ok()) {
    fmt::print(stderr, "large_state: {}\n", done.error().to_string());
  }
  return done.ok() ? 0 : 1;
}

}  // namespace
}  // namespace weir::bench

int main(int argc, char** argv) {  // NOLINT(bugprone-exception-escape): only for a wrong number
  return weir::bench::run(argc, argv);
}
