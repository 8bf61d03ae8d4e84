#include "operators/upgrade/changelog_editor.h"

#include "operators/commit/session_keys.h"
#include "operators/task/stored_fractions.h"

#include <weir/runtime/assert.h>
#include <weir/runtime/endian.h>
#include <weir/runtime/json_text.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <exception>
#include <unordered_map>
#include <vector>

namespace weir::internal {
namespace {

// Marks a converted value, so that a repeated conversion skips it.
constexpr std::string_view kLayoutHeader = "weir.layout";

Result<std::string> call_upgrade(const StateUpgrade& upgrade, ByteView bytes) {
  try {
    const FractionalValue row = FractionalValue::parse(bytes);  // it may be that of a join
    WEIR_TRY_ASSIGN(std::string value, upgrade.convert(row.value));
    return value.insert(0, bytes.substr(0, bytes.size() - row.value.size()));
  } catch (const std::exception& thrown) {
    return Error(Errc::kHandlerThrew, thrown.what());
  } catch (...) {
    return Error(Errc::kHandlerThrew, "unknown exception");
  }
}

// A change of weir.durability syncs what was appended.
Status sync_memory_topic(Admin& admin, const std::string& name) {
  WEIR_TRY_ASSIGN(const TopicDescription topic, admin.describe_topic(name));
  const auto durability = topic.config.find("weir.durability");
  if (durability == topic.config.end() || durability->second == "fsync") {
    return {};
  }
  WEIR_TRY(admin.alter_topic(name, {{"weir.durability", "fsync"}}, {}));
  return admin.alter_topic(name, {*durability}, {});
}

// Entries keep their timestamps, however old.
Result<std::unique_ptr<RecordSink>> make_changelog_sink(Backend& log) {
  SinkOptions options;
  options.checks_timestamps = false;
  return log.make_sink(options);
}

// The applied offsets of a session that moves to the family `lead`; empty if it has none there. The
// format is in docs/internals/formats/session_state.md.
std::string moved_mark(ByteView mark, PartitionId lead, std::int32_t families) {
  constexpr std::size_t kTopicIdBytes = 16;
  constexpr std::size_t kLeadBytes = kTopicIdBytes + sizeof(std::int64_t);
  constexpr std::size_t kChildBytes = sizeof(std::int32_t) + sizeof(std::int64_t);
  std::string moved(mark.substr(0, kTopicIdBytes));
  moved.resize(kLeadBytes);
  store_be(&moved[kTopicIdBytes], kNoOffset.value());
  bool has_offset = false;
  for (std::size_t at = kLeadBytes; at + kChildBytes <= mark.size(); at += kChildBytes) {
    const ByteView child = mark.substr(at, kChildBytes);
    const auto number = load_be<std::int32_t>(child.data());
    if (number == lead.value()) {
      moved.replace(kTopicIdBytes, sizeof(std::int64_t), child.substr(sizeof(number)));
    } else if (number % families == lead.value()) {
      moved += child;
    }
    has_offset = has_offset || number % families == lead.value();
  }
  return has_offset ? moved : std::string();
}

}  // namespace

// The key format of sessions is in docs/internals/formats/session_state.md.
EntryOwner entry_owner(ChangelogKind kind, const RecordKeyPlace& key, const RecordView& entry) {
  if (kind == ChangelogKind::kStore) {
    return {key.find_in(entry.key.view()), true};
  }
  ByteView rest = key_from_session(entry.key.view());
  const Result<NullableBytes> session = take_element(rest);
  return session.ok() ? EntryOwner{*session, rest.starts_with('v')} : EntryOwner{{}, false};
}

bool is_session_value(const RecordView& entry, ByteView name) {
  const EntryOwner owner = entry_owner(ChangelogKind::kSessions, {}, entry);
  return entry.key.view() == session_key(owner.key, SessionKeyKind::kValue, name);
}

PartitionId ChangelogEditor::home_of(const RecordView& entry, PartitionId current,
                                     std::int32_t partitions) const {
  const NullableBytes key = owner_of(entry).key;
  return is_hashed(hash_, key) ? place_key(hash_, key.view(), partitions)
                               : PartitionId(current.value() % partitions);
}

Result<std::string> ChangelogEditor::placement_obstacle(std::int32_t hashed_over) const {
  std::string obstacle;
  std::unordered_map<std::string, PartitionId> seen;
  const auto check = [&](PartitionId partition, const RecordView& entry) -> Result<bool> {
    const EntryOwner owner = owner_of(entry);
    if (owner.key.is_null() || !(owner.is_value || is_quarantine_key(entry.key.view()))) {
      return true;
    }
    if (hashed_over > 0 && home_of(entry, partition, hashed_over) != partition) {
      obstacle = fmt::format("key {} was not placed by {}", json_bytes(owner.key),
                             hash_ == KeyHash::kMurmur2 ? "the default partitioner" : "CRC32");
    } else if (hashed_over == 0 &&
               seen.emplace(owner.key.view(), partition).first->second != partition) {
      obstacle = fmt::format("key {} has state in two partitions", json_bytes(owner.key));
    }
    return obstacle.empty();
  };
  WEIR_TRY(scan_live_entries(log_, topic_, check).status());
  return obstacle;
}

bool ChangelogEditor::needs_conversion(const RecordView& entry, const StateUpgrade& upgrade) const {
  const std::optional<NullableBytes> layout = entry.headers.last(kLayoutHeader);
  // Timers and collections are values of a session too.
  const ByteView name = upgrade.is_lanes ? kTypedStateName : ByteView(upgrade.name);
  return (kind_ == ChangelogKind::kStore || is_session_value(entry, name)) &&
         (!layout || layout->view_or_empty() != upgrade.to_layout);
}

Status ChangelogEditor::check_conversion(const StateUpgrade& upgrade) const {
  WEIR_TRY_ASSIGN(const auto sink, make_changelog_sink(log_));
  WEIR_TRY_ASSIGN(const SinkTopicInfo topic, sink->open_topic(topic_));
  Headers headers;
  headers.add(kLayoutHeader, ByteView(upgrade.to_layout));
  const auto check = [&](PartitionId partition, const RecordView& entry) -> Result<bool> {
    if (!needs_conversion(entry, upgrade)) {
      return true;
    }
    const Result<std::string> value = call_upgrade(upgrade, entry.value.view());
    const Status fits =
        value.ok() ? sink->check(topic.handle, partition,
                                 {entry.key, ByteView(*value), kNoTimestamp, headers.view()})
                   : value.status();
    if (!fits.ok()) {
      return Error(Errc::kInvalidConfig,
                   fmt::format("the upgrade of {} from {} to {} failed for key {}: {}. Nothing was "
                               "changed; correct the function or its old type",
                               upgrade.name, upgrade.from_layout, upgrade.to_layout,
                               json_bytes(owner_of(entry).key), fits.error().message()));
    }
    return true;
  };
  return scan_live_entries(log_, topic_, check).status();
}

Status ChangelogEditor::rewrite(const std::string& target, const Edit& edit) const {
  WEIR_TRY_ASSIGN(const auto sink, make_changelog_sink(log_));
  WEIR_TRY_ASSIGN(const SinkTopicInfo topic, sink->open_topic(target));
  const Send send = [&](PartitionId partition, const RecordRef& record) {
    return sink->send(topic.handle, partition, {&record, 1});
  };
  const auto visit = [&](PartitionId partition, const RecordView& entry) -> Result<bool> {
    WEIR_TRY(edit(partition, entry, send));
    return true;
  };
  WEIR_TRY(scan_live_entries(log_, topic_, visit).status());
  WEIR_TRY(sink->flush().status());
  return sync_memory_topic(log_.admin(), target);
}

Status ChangelogEditor::convert(const StateUpgrade& upgrade) const {
  Headers headers;
  headers.add(kLayoutHeader, ByteView(upgrade.to_layout));
  return rewrite(
      topic_, [&](PartitionId partition, const RecordView& entry, const Send& send) -> Status {
        if (!needs_conversion(entry, upgrade)) {
          return {};
        }
        WEIR_TRY_ASSIGN(const std::string value, call_upgrade(upgrade, entry.value.view()));
        return send(partition, {entry.key, ByteView(value), entry.timestamp, headers.view()});
      });
}

// The other headers of a session's entry hold the input position at the time of its commit.
Status ChangelogEditor::send_copy(const RecordView& entry, ByteView value, PartitionId to,
                                  const Send& send) const {
  if (kind_ == ChangelogKind::kStore) {
    return send(to, {entry.key, value, entry.timestamp, entry.headers});
  }
  Headers headers;
  if (const std::optional<NullableBytes> layout = entry.headers.last(kLayoutHeader)) {
    headers.add(kLayoutHeader, *layout);
  }
  return send(to, {entry.key, value, entry.timestamp, headers.view()});
}

Status ChangelogEditor::move_entry(const RecordView& entry, PartitionId home,
                                   std::int32_t partitions, const Send& send) const {
  WEIR_ASSERT(home >= PartitionId(0) && home.value() < partitions);
  if (is_quarantine_key(entry.key.view()) && kind_ == ChangelogKind::kSessions) {
    const std::string flag = quarantine_key(QuarantineKeyKind::kFlag, {});
    WEIR_TRY(send(home, {ByteView(flag), kQuarantineFlag, entry.timestamp, {}}));
  } else if (!owner_of(entry).is_value) {
    const std::string mark = moved_mark(entry.value.view(), home, partitions);
    return mark.empty() ? Status() : send_copy(entry, mark, home, send);
  }
  return send_copy(entry, entry.value.view(), home, send);
}

Status ChangelogEditor::copy_to(const std::string& target) const {
  WEIR_TRY_ASSIGN(const TopicDescription to, log_.admin().describe_topic(target));
  return rewrite(target, [&](PartitionId partition, const RecordView& entry, const Send& send) {
    if (partition.value() < to.partitions) {
      return send_copy(entry, entry.value.view(), partition, send);
    }
    return move_entry(entry, home_of(entry, partition, to.partitions), to.partitions, send);
  });
}

// A store takes its time from the keys in its changelog, including those of tombstones.
Status ChangelogEditor::share_store_time(std::int32_t partitions, std::int32_t families) const {
  WEIR_ASSERT(families > 0 && partitions % families == 0);
  struct Latest {
    Timestamp time = INT64_MIN;
    std::string key;
    Timestamp timestamp = 0;
    PartitionId home;
  };
  std::vector<Latest> latest(static_cast<std::size_t>(families));
  const auto note = [&](PartitionId partition, const RecordView& entry) -> Result<bool> {
    Latest& of_family = latest[static_cast<std::size_t>(partition.value() % families)];
    const ByteView key = entry.key.view();
    if (key.size() >= key_.suffix) {
      const auto time = load_be<Timestamp>(key.substr(key.size() - key_.suffix).data());
      if (time > of_family.time && is_hashed(hash_, owner_of(entry).key)) {
        of_family = {time, std::string(key), entry.timestamp, partition};
      }
    }
    return true;
  };
  WEIR_TRY(scan_live_entries(log_, topic_, note).status());
  WEIR_TRY_ASSIGN(const auto sink, make_changelog_sink(log_));
  WEIR_TRY_ASSIGN(const SinkTopicInfo topic, sink->open_topic(topic_));
  for (std::int32_t p = 0; p < partitions; ++p) {
    const Latest& row = latest[static_cast<std::size_t>(p % families)];
    const RecordRef tombstone{ByteView(row.key), {}, row.timestamp, {}};
    if (!row.key.empty() && row.home != PartitionId(p)) {
      WEIR_TRY(sink->send(topic.handle, PartitionId(p), {&tombstone, 1}));
    }
  }
  return sink->flush().status();
}

Status ChangelogEditor::redistribute(std::int32_t partitions, PlanRegistry& registry,
                                     std::int32_t time_families) const {
  WEIR_TRY(registry.begin_move(topic_, hash_));
  WEIR_TRY_ASSIGN(const TopicDescription topic, log_.admin().describe_topic(topic_));
  if (topic.partitions < partitions) {
    WEIR_TRY(log_.admin().grow_topic(topic_, partitions));
  }
  // All copies are durable before the first original is deleted.
  WEIR_TRY(rewrite(topic_, [&](PartitionId partition, const RecordView& entry, const Send& send) {
    const PartitionId home = home_of(entry, partition, partitions);
    return home != partition ? move_entry(entry, home, partitions, send) : Status();
  }));
  WEIR_TRY(rewrite(topic_, [&](PartitionId partition, const RecordView& entry, const Send& send) {
    return home_of(entry, partition, partitions) != partition
               ? send(partition, {entry.key, {}, entry.timestamp, {}})
               : Status();
  }));
  WEIR_TRY(time_families > 0 ? share_store_time(partitions, time_families) : Status());
  WEIR_INFO("state redistributed changelog={} partitions={} hash={}", topic_, partitions,
            name_of(hash_));
  return registry.end_move(topic_);
}

}  // namespace weir::internal
