#include "operators/upgrade/changelog_editor.h"

#include "operators/commit/session_keys.h"

#include <weir/runtime/json_text.h>
#include <weir/runtime/logger.h>
#include <weir/runtime/murmur2.h>

#include <fmt/core.h>

#include <exception>
#include <unordered_map>

namespace weir::internal {
namespace {

// Marks a converted value, so that a repeated conversion skips it.
constexpr std::string_view kLayoutHeader = "weir.layout";

Result<std::string> call_upgrade(const StateUpgrade& upgrade, ByteView bytes) {
  try {
    return upgrade.convert(bytes);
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

// Values and the quarantine follow their session to another partition.
Status move_entry(const EntryOwner& owner, const RecordRef& entry, PartitionId home,
                  const std::function<Status(PartitionId, const RecordRef&)>& send) {
  if (owner.is_value) {
    return send(home, entry);
  }
  if (!is_quarantine_key(entry.key.view())) {
    return {};
  }
  const std::string flag = quarantine_key(QuarantineKeyKind::kFlag, {});
  WEIR_TRY(send(home, {ByteView(flag), kQuarantineFlag, entry.timestamp, {}}));
  return send(home, entry);
}

}  // namespace

// The key format of sessions is in docs/internals/formats/session_state.md.
EntryOwner entry_owner(ChangelogKind kind, std::size_t key_suffix, const RecordView& entry) {
  if (kind == ChangelogKind::kStore) {
    return {entry.key.view().substr(0, entry.key.size() - key_suffix), true};
  }
  ByteView rest = key_from_session(entry.key.view());
  const Result<NullableBytes> session = take_element(rest);
  return session.ok() ? EntryOwner{*session, rest.starts_with('v')} : EntryOwner{{}, false};
}

PartitionId ChangelogEditor::home_of(const RecordView& entry, PartitionId current,
                                     std::int32_t partitions) const {
  const NullableBytes key = owner_of(entry).key;
  return key.is_null() ? PartitionId(current.value() % partitions)
                       : partition_for_key(key.view(), partitions);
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
      obstacle =
          fmt::format("key {} was not placed by the default partitioner", json_bytes(owner.key));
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
  return owner_of(entry).is_value && (!layout || layout->view_or_empty() != upgrade.to_layout);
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

Status ChangelogEditor::copy_to(const std::string& target) const {
  WEIR_TRY_ASSIGN(const TopicDescription to, log_.admin().describe_topic(target));
  return rewrite(target, [&](PartitionId partition, const RecordView& entry, const Send& send) {
    const RecordRef copy{entry.key, entry.value, entry.timestamp, entry.headers};
    if (partition.value() < to.partitions) {
      return send(partition, copy);
    }
    return move_entry(owner_of(entry), copy, home_of(entry, partition, to.partitions), send);
  });
}

Status ChangelogEditor::redistribute(std::int32_t partitions, PlanRegistry& registry) const {
  WEIR_TRY(registry.begin_move(topic_));
  WEIR_TRY_ASSIGN(const TopicDescription topic, log_.admin().describe_topic(topic_));
  if (topic.partitions < partitions) {
    WEIR_TRY(log_.admin().grow_topic(topic_, partitions));
  }
  // All copies are durable before the first original is deleted. An applied offset means nothing
  // in another partition and is not copied.
  WEIR_TRY(rewrite(topic_, [&](PartitionId partition, const RecordView& entry, const Send& send) {
    const PartitionId home = home_of(entry, partition, partitions);
    const RecordRef copy{entry.key, entry.value, entry.timestamp, entry.headers};
    return home != partition ? move_entry(owner_of(entry), copy, home, send) : Status();
  }));
  WEIR_TRY(rewrite(topic_, [&](PartitionId partition, const RecordView& entry, const Send& send) {
    return home_of(entry, partition, partitions) != partition
               ? send(partition, {entry.key, {}, entry.timestamp, {}})
               : Status();
  }));
  WEIR_INFO("state redistributed by the default partitioner changelog={} partitions={}", topic_,
            partitions);
  return registry.end_move(topic_);
}

}  // namespace weir::internal
