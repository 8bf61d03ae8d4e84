#include <weir/operators/app_snapshot.h>
#include <weir/runtime/json_text.h>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <tuple>
#include <type_traits>

// Each struct lists its members once, for writing and for reading. Writing builds no document,
// because it runs on the thread that also serves /health.

namespace weir {
namespace snapshot_format {
namespace {

template <class Struct, class Value>
struct Member {
  const char* key;
  Value Struct::* value;
};
template <class Struct, class Value>
Member(const char*, Value Struct::*) -> Member<Struct, Value>;

constexpr auto members(const TopicPartition* /*of*/) {
  using T = TopicPartition;
  return std::tuple(Member{"topic", &T::topic}, Member{"partition", &T::partition});
}
constexpr auto members(const TaskWait* /*of*/) {
  using T = TaskWait;
  return std::tuple(Member{"partition", &T::partition}, Member{"unreadOffsets", &T::unread_offsets},
                    Member{"eventTime", &T::time});
}
constexpr auto members(const RecordPlace* /*of*/) {
  using T = RecordPlace;
  return std::tuple(Member{"partition", &T::partition}, Member{"offset", &T::offset},
                    Member{"timestamp", &T::timestamp});
}
constexpr auto members(const RestoreProgress* /*of*/) {
  using T = RestoreProgress;
  return std::tuple(Member{"store", &T::store}, Member{"partition", &T::partition},
                    Member{"position", &T::position}, Member{"end", &T::end},
                    Member{"standby", &T::is_standby});
}
constexpr auto members(const OperatorSnapshot* /*of*/) {
  using T = OperatorSnapshot;
  return std::tuple(Member{"name", &T::name}, Member{"kind", &T::kind},
                    Member{"subTopology", &T::sub_topology}, Member{"children", &T::children},
                    Member{"topics", &T::topics}, Member{"stores", &T::stores},
                    Member{"readStores", &T::read_stores}, Member{"recordsIn", &T::records_in},
                    Member{"recordsOut", &T::records_out}, Member{"drops", &T::dropped});
}
constexpr auto members(const InputSnapshot* /*of*/) {
  using T = InputSnapshot;
  return std::tuple(Member{"partition", &T::partition}, Member{"position", &T::position},
                    Member{"end", &T::end}, Member{"lag", &T::lag_records},
                    Member{"lagMs", &T::lag_ms}, Member{"awaited", &T::is_awaited});
}
constexpr auto members(const OperatorTimeSnapshot* /*of*/) {
  using T = OperatorTimeSnapshot;
  return std::tuple(
      Member{"operator", &T::name}, Member{"kind", &T::kind}, Member{"operatorTime", &T::time},
      Member{"closesAt", &T::closes_at}, Member{"closeRule", &T::close_rule},
      Member{"windowStart", &T::window_start}, Member{"windowEnd", &T::window_end},
      Member{"graceMs", &T::grace_ms}, Member{"withholdsResults", &T::withholds_results},
      Member{"processingTime", &T::is_processing_time}, Member{"newest", &T::is_newest},
      Member{"lateRecords", &T::late_records}, Member{"latenessMaxMs", &T::lateness_max_ms});
}
constexpr auto members(const TaskSnapshot* /*of*/) {
  using T = TaskSnapshot;
  return std::tuple(Member{"task", &T::id}, Member{"subTopology", &T::sub_topology},
                    Member{"thread", &T::thread}, Member{"processed", &T::processed},
                    Member{"busyUs", &T::busy_us}, Member{"busyShare", &T::busy_share},
                    Member{"idleMs", &T::idle_ms}, Member{"eventTime", &T::event_time},
                    Member{"advancedBy", &T::advanced_by}, Member{"waitsFor", &T::wait},
                    Member{"waitingMs", &T::waiting_ms}, Member{"heldRecords", &T::held_records},
                    Member{"outage", &T::outage}, Member{"inputs", &T::inputs},
                    Member{"times", &T::times});
}
constexpr auto members(const ThreadSnapshot* /*of*/) {
  using T = ThreadSnapshot;
  return std::tuple(Member{"silenceMs", &T::silence_ms}, Member{"blocked", &T::is_blocked},
                    Member{"task", &T::task}, Member{"stall", &T::stall},
                    Member{"stalledMs", &T::stalled_ms});
}
constexpr auto members(const StoreSnapshot* /*of*/) {
  using T = StoreSnapshot;
  return std::tuple(Member{"name", &T::name}, Member{"kind", &T::kind},
                    Member{"keyType", &T::key_type}, Member{"valueType", &T::value_type},
                    Member{"changelogTopic", &T::changelog_topic},
                    Member{"partitions", &T::partitions}, Member{"ready", &T::is_ready},
                    Member{"retentionMs", &T::retention_ms}, Member{"entries", &T::entries},
                    Member{"memoryBytes", &T::memory_bytes}, Member{"restoring", &T::restoring});
}
constexpr auto members(const LanesSnapshot* /*of*/) {
  using T = LanesSnapshot;
  return std::tuple(
      Member{"name", &T::name}, Member{"group", &T::group}, Member{"subTopology", &T::sub_topology},
      Member{"deadLetterTopic", &T::dead_letter_topic}, Member{"workers", &T::workers},
      Member{"workersBusy", &T::workers_busy}, Member{"inputs", &T::inputs});
}
constexpr auto members(const AppSnapshot* /*of*/) {
  using T = AppSnapshot;
  return std::tuple(
      Member{"application", &T::application_id}, Member{"instance", &T::instance_id},
      Member{"state", &T::state}, Member{"error", &T::error}, Member{"sampledAt", &T::sampled_at},
      Member{"idleAdvanceMs", &T::idle_advance_ms}, Member{"rebalances", &T::rebalances},
      Member{"producerErrors", &T::producer_errors}, Member{"taskCounts", &T::task_counts},
      Member{"repartitionTopics", &T::repartition_topics}, Member{"warnings", &T::warnings},
      Member{"nodes", &T::operators}, Member{"tasks", &T::tasks}, Member{"threads", &T::threads},
      Member{"stores", &T::stores}, Member{"lanes", &T::lanes},
      Member{"memoryMaxBytes", &T::memory_max_bytes},
      Member{"memoryUsedBytes", &T::memory_used_bytes});
}

template <class T>
concept HasMembers = requires(const T* of) { members(of); };
template <class T>
concept IsStrongNumber = std::is_same_v<T, Offset> || std::is_same_v<T, PartitionId>;
template <class T>
concept IsOptional = requires(T value) { value.has_value(); };
template <class T>
concept IsMap = requires { typename T::mapped_type; };

template <class T>
bool is_default(const T& value, const T& initial) {
  if constexpr (IsOptional<T>) {
    return !value.has_value();
  } else if constexpr (std::is_arithmetic_v<T> || IsStrongNumber<T>) {
    return value == initial;
  } else if constexpr (HasMembers<T>) {
    return false;
  } else {
    return value.empty();
  }
}

// Replaces the comma after the last element, if there is one.
void close_list(char bracket, std::string& out) {
  if (out.back() == ',') {
    out.pop_back();
  }
  out += bracket;
}

template <class T>
void write_value(const T& value, std::string& out) {
  if constexpr (std::is_same_v<T, std::string>) {
    out += json_string(value);
  } else if constexpr (std::is_arithmetic_v<T>) {
    out += fmt::format("{}", value);
  } else if constexpr (IsStrongNumber<T> || IsOptional<T>) {
    write_value(value.value(), out);
  } else if constexpr (HasMembers<T>) {
    static const T initial{};
    const auto write_member = [&](const auto& member) {
      if (!is_default(value.*member.value, initial.*member.value)) {
        out.append("\"").append(member.key).append("\":");
        write_value(value.*member.value, out);
        out += ',';
      }
    };
    out += '{';
    std::apply([&](const auto&... member) { (write_member(member), ...); }, members(&value));
    close_list('}', out);
  } else if constexpr (IsMap<T>) {
    out += '{';
    for (const auto& [key, count] : value) {
      out += fmt::format("{}:{},", json_string(key), count);
    }
    close_list('}', out);
  } else {
    out += '[';
    for (const auto& element : value) {
      write_value(element, out);
      out += ',';
    }
    close_list(']', out);
  }
}

// Throws nlohmann::json::exception for a value of another type.
template <class T>
void read_value(const nlohmann::json& json, T& value) {
  if constexpr (std::is_integral_v<T> && !std::is_same_v<T, bool>) {
    // Converting a fraction could overflow.
    value = json.is_number_float() ? -1 : static_cast<T>(json.get<std::int64_t>());
  } else if constexpr (std::is_arithmetic_v<T> || std::is_same_v<T, std::string>) {
    json.get_to(value);
  } else if constexpr (IsStrongNumber<T>) {
    auto number = value.value();
    read_value(json, number);
    value = T(number);
  } else if constexpr (IsOptional<T>) {
    read_value(json, value.emplace());
  } else if constexpr (HasMembers<T>) {
    const auto read_member = [&](const auto& member) {
      if (const auto found = json.find(member.key); found != json.end()) {
        read_value(*found, value.*member.value);
      }
    };
    std::apply([&](const auto&... member) { (read_member(member), ...); }, members(&value));
  } else if constexpr (IsMap<T>) {
    for (const auto& [key, count] : json.get_ref<const nlohmann::json::object_t&>()) {
      read_value(count, value[key]);
    }
  } else {
    for (const nlohmann::json& element : json.get_ref<const nlohmann::json::array_t&>()) {
      read_value(element, value.emplace_back());
    }
  }
}

}  // namespace
}  // namespace snapshot_format

std::string app_snapshot_json(const AppSnapshot& snapshot) {
  std::string json;
  snapshot_format::write_value(snapshot, json);
  return json;
}

Result<AppSnapshot> parse_app_snapshot(std::string_view json) {
  Error malformed(Errc::kCorrupt, "the text is not a snapshot of a Weir application");
  AppSnapshot snapshot;
  try {
    snapshot_format::read_value(nlohmann::json::parse(json), snapshot);
  } catch (const nlohmann::json::exception&) {
    return malformed;
  }
  if (snapshot.application_id.empty() || snapshot.state.empty()) {
    return malformed;
  }
  return snapshot;
}

}  // namespace weir
