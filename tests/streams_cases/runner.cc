#include "tests/streams_cases/runner.h"

#include "operators/plan/plan.h"
#include "operators/window/buffered_update.h"
#include "tests/streams_cases/family.h"
#include "tests/streams_cases/record_lines.h"
#include "tests/streams_cases/stores.h"
#include "tests/streams_cases/values.h"
#include "tests/streams_cases/window_defects.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

namespace weir::streams_cases {

namespace {

// Where internal records were not recorded, those of this topic still are.
constexpr std::string_view kDeadLetterTopic = "dlq";
bool is_suppress_changelog(const std::string& topic) {
  return topic.find("-SUPPRESS-") != std::string::npos;
}

// Omits the earlier values of a suppressed update: for a new key, Kafka stores the initial
// aggregate there although it never forwarded it.
Json changelog_value(const Json& record) {
  const Json& value = record.at(2);
  if (value.is_null() || !is_suppress_changelog(record.at(0))) {
    return value;
  }
  const Result<MaybeBytes> bytes = encode(value, "bytes");
  Headers headers;
  auto update =
      internal::BufferedUpdate::decode(bytes.ok() ? ByteView(**bytes) : ByteView(), headers);
  if (!update.ok()) {
    return value;
  }
  update->forwarded_value = update->old_value = {};
  std::string reduced;
  update->encode(reduced);
  return hex_or_null(reduced);
}

// Kafka writes a changelog while it processes; Weir writes each changed key once, at the commit.
// Changelogs are therefore compared by what a restore reads: the last value and timestamp per key.
// Kafka leaves the timestamps of the `untimed` topics to the producer.
Json as_restored(const Json& records, const std::set<Json>& untimed) {
  std::map<std::pair<Json, Json>, Json> ordered;
  for (const Json& record : records) {
    const Json& topic = record.at(0);
    if (topic.get_ref<const std::string&>().ends_with("-changelog")) {
      ordered[{topic, record.at(1)}] = {topic, record.at(1), changelog_value(record),
                                        untimed.contains(topic) ? Json() : record.at(3)};
    } else {
      ordered[{topic, ordered.size()}] = record;
    }
  }
  Json result = Json::array();
  for (auto& [position, record] : ordered) {
    result.push_back(std::move(record));
  }
  return result;
}

class CaseRun {
 public:
  explicit CaseRun(Case c) : case_(std::move(c)) {}

  CaseResult run() {
    if (const std::optional<std::string> serde = unknown_serde(); serde.has_value()) {
      return {Outcome::kSkipped, fmt::format("unknown serde '{}'", *serde)};
    }
    Result<Built> built = build_topology(*case_.topology);
    if (!built.ok()) {
      const bool skipped = built.error().code() == Errc::kUnsupported;
      return {skipped ? Outcome::kSkipped : Outcome::kFailed, built.error().message()};
    }
    topology_.emplace(std::move(built->topology));
    if (const std::optional<CaseResult> done = check_topology(); done.has_value()) {
      return *done;
    }
    case_ = without_window_defects(std::move(case_));
    driver_.emplace(*topology_, std::move(built->driver));
    for (std::size_t i = 0; i < case_.events.size(); ++i) {
      play(case_.events[i]);
      if (!mismatches_.empty()) {
        return failed(fmt::format("event {}: {}", i + 1, shown(case_.events[i].stimulus())));
      }
    }
    check_end();
    if (!mismatches_.empty()) {
      return failed("end");
    }
    return skipped_.empty() ? passed() : CaseResult{Outcome::kSkipped, skipped_};
  }

 private:
  CaseResult passed() const {
    return {case_.difference.empty() ? Outcome::kPassed : Outcome::kDifferent, case_.difference};
  }
  CaseResult failed(std::string_view where) const {
    return {Outcome::kFailed, fmt::format("  {}\n{}", where, mismatches_)};
  }
  void mismatch(std::string_view what, std::string_view expected, std::string_view got) {
    mismatches_ +=
        fmt::format("    {0} expected: {1}\n    {0} got:      {2}\n", what, expected, got);
  }
  void compare(std::string_view what, const Json& expected, const Json& got) {
    if (expected != got) {
      mismatch(what, shown(expected), shown(got));
    }
  }

  std::optional<std::string> unknown_serde() const {
    for (const TopicSerdes* side : {&case_.topology->in, &case_.topology->out}) {
      for (const auto& [topic, serdes] : *side) {
        for (const std::string& serde : {serdes.key, serdes.value}) {
          if (!is_known_serde(serde)) {
            return serde;
          }
        }
      }
    }
    return std::nullopt;
  }

  // A result when the case ends here: refused, or wrong.
  std::optional<CaseResult> check_topology() {
    const Status& status = topology_->status();
    if (case_.build_throws || case_.end.start_throws) {
      if (!status.ok()) {
        return passed();
      }
      mismatch("build", "a refusal", "a topology");
      return failed("topology");
    }
    if (!status.ok()) {
      mismatch("build", "a topology", status.error().to_string());
      return failed("topology");
    }
    compare_describe();
    std::set<std::string, std::less<>> read;
    for (const internal::SubTopology& part : topology_->plan().sub_topologies) {
      read.insert(part.source_topics.begin(), part.source_topics.end());
    }
    for (const internal::PlanGlobalTable& table : topology_->plan().global_tables) {
      read.insert(table.topic);
    }
    for (const auto& [topic, serdes] : case_.topology->in) {
      if (!read.contains(topic)) {
        mismatch("in", topic, "the topology does not read it");
      }
    }
    return mismatches_.empty() ? std::nullopt : std::optional(failed("topology"));
  }

  // Texts of many lines are compared line by line: the first one that differs is what one looks
  // for.
  void compare_describe() {
    const std::string& expected = case_.topology->describe;
    const std::string got = topology_->describe();
    if (expected == got) {
      return;
    }
    const auto at = std::mismatch(expected.begin(), expected.end(), got.begin(), got.end());
    const auto common = static_cast<std::size_t>(at.first - expected.begin());
    const std::size_t newline = expected.rfind('\n', common == 0 ? 0 : common - 1);
    const std::size_t begin = newline == std::string::npos ? 0 : newline + 1;
    const auto line_at = [begin](const std::string& text) {
      return text.substr(begin, text.find('\n', begin) - begin);
    };
    mismatch(fmt::format("describe line {}",
                         std::count(expected.begin(),
                                    expected.begin() + static_cast<std::ptrdiff_t>(begin), '\n') +
                             1),
             line_at(expected), line_at(got));
  }

  void play(const Event& event) {
    const std::uint64_t dropped = driver_->dropped();
    const Status done =
        event.advance_ms.has_value()
            ? driver_->advance_wall_clock(std::chrono::milliseconds(*event.advance_ms))
            : pipe(event.input);
    if (event.throws != !done.ok()) {
      mismatch("throws", event.throws ? "an error" : "none",
               done.ok() ? "none" : done.error().to_string());
    }
    if (!done.ok()) {
      return;
    }
    compare_written(event);
    compare("d", event.dropped, driver_->dropped() - dropped);
  }

  Status pipe(const Json& input) {
    WEIR_TRY_ASSIGN(const InputRecord record, input_record(input, case_.topology->in));
    return driver_->pipe_bytes(record.topic, record.view());
  }

  // Splits what was written as the file does: `o` the topics of `out`, `x` all others as hex.
  void compare_written(const Event& event) {
    Json outputs = Json::array();
    Json internal = Json::array();
    for (const testing::RawTestRecord& record : driver_->take_written()) {
      if (is_ignored(record.topic)) {
        continue;
      }
      written_topics_.insert(record.topic);
      const auto out = case_.topology->out.find(record.topic);
      if (out != case_.topology->out.end()) {
        outputs.push_back(line_of(record, decode(record.key, out->second.key),
                                  decode(record.value, out->second.value)));
      } else if (records_internal() || record.topic == kDeadLetterTopic) {
        internal.push_back(line_of(record, hex_or_null(record.key), hex_or_null(record.value)));
      }
    }
    compare("o", event.outputs, outputs);
    std::set<Json> untimed;
    for (const Json& record : event.internal) {
      if (record.at(3).is_null()) {
        untimed.insert(record.at(0));
      }
    }
    compare("x", as_restored(without_error_texts(accepted_writes(event, internal)), untimed),
            as_restored(internal, untimed));
  }
  // Kafka also logs a write that its store has rejected as expired and counted as dropped.
  Json accepted_writes(const Event& event, const Json& written) {
    Json accepted = Json::array();
    for (const Json& record : event.internal) {
      const auto is_its_store = [&](const internal::PlanStore& store) {
        return store.schema.is_timed() &&
               record.at(0) == fmt::format("app-{}-changelog", store.name);
      };
      const auto has_its_key = [&](const Json& ours) {
        return ours[0] == record.at(0) && ours[1] == record.at(1);
      };
      if (event.dropped == 0 || std::ranges::none_of(topology_->plan().stores, is_its_store) ||
          std::any_of(written.begin(), written.end(), has_its_key)) {
        accepted.push_back(record);
      } else {
        written_topics_.insert(record.at(0).get<std::string>());
      }
    }
    return accepted;
  }
  bool is_ignored(const std::string& topic) const {
    // With optimization, Kafka restores a source table from its input topic and has no changelog.
    const auto is_its_table = [&](const internal::PlanNode& node) {
      return node.name.starts_with("KTABLE-SOURCE-") && !node.stores.empty() &&
             topic == fmt::format("app-{}-changelog", node.stores.front());
    };
    return (case_.ignores_suppress_changelog && is_suppress_changelog(topic)) ||
           (case_.topology->config.value("topology.optimization", "") == "all" &&
            std::ranges::any_of(topology_->plan().nodes, is_its_table));
  }
  bool records_internal() const { return case_.end.topics.has_value(); }

  void check_end() {
    compare("dropped", case_.end.dropped, driver_->dropped());
    if (case_.end.topics.has_value()) {
      compare("topics", sorted_rows(*case_.end.topics), Json(written_topics_));
    }
    if (case_.end.stores.has_value()) {
      check_stores(*case_.end.stores);
    }
  }

  void check_stores(const Json& expected) {
    const std::vector<std::string> names = store_names(*topology_);
    for (const std::string& name : names) {
      if (!expected.contains(name)) {
        mismatch(fmt::format("store {}", name), "no such store", "a store");
      }
    }
    for (const auto& [name, store] : expected.items()) {
      if (std::find(names.begin(), names.end(), name) == names.end()) {
        mismatch(fmt::format("store {}", name), "a store", "no such store");
        continue;
      }
      const Result<Json> rows = store_rows(*driver_, *topology_, name, store.at("kind"));
      if (rows.ok()) {
        compare(fmt::format("store {}", name), sorted_rows(store.at("rows")), *rows);
      } else if (rows.error().code() == Errc::kUnsupported) {
        skipped_ = rows.error().message();
      } else {
        mismatch(fmt::format("store {}", name), "rows", rows.error().to_string());
      }
    }
  }

  Case case_;
  std::optional<Topology> topology_;
  std::optional<testing::TopologyTestDriver> driver_;
  std::set<std::string> written_topics_;
  std::string mismatches_;
  std::string skipped_;
};

// The serde of a row's "what", empty when there is none.
std::string serde_of(const BytesRow& row) {
  constexpr std::string_view kSerde = "serde ";
  // Java types that all correspond to std::optional<Bytes>.
  if (row.what == "serde bytearray" || row.what == "serde bytebuffer" || row.what == "serde void") {
    return "bytes";
  }
  return row.what.starts_with(kSerde) ? row.what.substr(kSerde.size()) : "";
}

CaseResult compare_fields(const BytesRow& row, const Json& got) {
  Json expected = row.line;
  for (const char* field : {"bytes", "input", "rules"}) {
    expected.erase(field);
  }
  if (expected == got) {
    return {};
  }
  return {Outcome::kFailed,
          fmt::format("    expected: {}\n    got:      {}\n", shown(expected), shown(got))};
}

CaseResult compare_bytes(const BytesRow& row) {
  for (const Family& family : families()) {
    if (const auto got = family.bytes == nullptr ? std::nullopt : family.bytes(row)) {
      return compare_fields(row, *got);
    }
  }
  const std::string serde = serde_of(row);
  if (!row.hex.has_value() || !is_known_serde(serde)) {
    return {Outcome::kSkipped, fmt::format("unknown bytes of '{}'", row.what)};
  }
  const Result<MaybeBytes> encoded = encode(row.input, serde);
  if (!encoded.ok()) {
    return {Outcome::kFailed, "  " + encoded.error().message() + "\n"};
  }
  if (hex_or_null(*encoded) != *row.hex) {
    return {Outcome::kFailed, fmt::format("    hex expected: {}\n    hex got:      {}\n",
                                          shown(*row.hex), shown(hex_or_null(*encoded)))};
  }
  // Texts stand for numbers in these rows, so the way back is compared by its bytes.
  const Json decoded = decode(*encoded, serde);
  const Result<MaybeBytes> again = encode(decoded, serde);
  if (!again.ok() || *again != *encoded) {
    return {Outcome::kFailed, fmt::format("    input expected: {}\n    input got:      {}\n",
                                          shown(row.input), shown(decoded))};
  }
  return {};
}

}  // namespace

CaseResult run_case(const Case& c) {
  try {  // a record whose fields have other types than the format's
    return CaseRun(c).run();
  } catch (const Json::exception& exception) {
    return {Outcome::kFailed, fmt::format("  {}\n", exception.what())};
  }
}

CaseResult check_bytes(const BytesRow& row) {
  try {
    return compare_bytes(row);
  } catch (const Json::exception& exception) {
    return {Outcome::kFailed, fmt::format("  {}\n", exception.what())};
  }
}

}  // namespace weir::streams_cases
