#include "apps/lib/import/postgres/table_set.h"

#include <weir/runtime/json_text.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <functional>
#include <set>
#include <utility>

namespace weir::importing {
namespace {

// Returns whether a copy begins or restarts.
bool plan_copy(const PublishedTable& table, TablePosition& position) {
  const TableDigest before = std::exchange(position.digest, TableDigest::of(table));
  const bool has_lost_partition =
      !std::ranges::all_of(std::exchange(position.unknown_partitions, {}),
                           std::bind_front(&PublishedTable::has_partition, &table));
  const std::string_view change =
      has_lost_partition ? "a partition is gone" : before.silent_change(table);
  if (before == TableDigest()) {
    position.copies_from = 0;
    position.cursor.clear();
  } else if (!change.empty()) {
    WEIR_WARN("table {} is copied again, because {}", json_string(table.text()), change);
    position.copy_again();
  } else if (table.partitions.size() > before.partitions.count) {
    position.copies_from =
        std::min(position.copies_from.value_or(SIZE_MAX), before.partitions.count + 1);
    position.cursor.clear();
  } else {
    return false;
  }
  return true;
}

}  // namespace

std::string TableSet::topic_of(const PublishedTable& table) const {
  std::string topic = fmt::format("{}.{}", import_name_, table.text());
  const auto is_illegal = [](char byte) {
    return static_cast<unsigned char>(byte) > 127 ||
           (std::isalnum(byte) == 0 && byte != '.' && byte != '-');
  };
  std::ranges::replace_if(topic, is_illegal, '_');
  return topic;
}

// Readers that convert keys would take the tombstone of a key in another form for the new row's.
Status TableSet::open_topic(const std::string& topic, const PublishedTable& table,
                            ImportWriter& out) {
  WEIR_TRY_ASSIGN(const bool has_records,
                  out.open_topic(topic, {{"cleanup.policy", "compact"},
                                         {"min.compaction.lag.ms", "604800000"}}));
  const auto known = position_.tables.find(topic);
  if (has_records && known == position_.tables.end()) {
    return Error(Errc::kInvalidConfig,
                 fmt::format("topic {} has records that import {} did not write; delete it, or "
                             "choose another name for the import",
                             topic, import_name_));
  }
  if (has_records && known->second.key_types != table.key_types) {
    return Error(
        Errc::kInvalidConfig,
        fmt::format("the primary key of table {} has changed from ({}) to ({}); undo that, "
                    "or delete topic {} and start the import once with "
                    "--resync",
                    json_string(table.text()), known->second.key_types, table.key_types, topic));
  }
  TablePosition& position = position_.tables[topic];
  if (std::exchange(position.key_types, table.key_types) != table.key_types) {
    position.digest = {};
  }
  if (position.digest == TableDigest()) {
    position.sweep = has_records ? std::optional(TableSweep()) : std::nullopt;
    if (!table.generated.empty()) {
      WEIR_WARN("PostgreSQL does not replicate generated columns, so topic {} lacks {}", topic,
                json_string(table.generated));
    }
  }
  return {};
}

Result<TableSet::Update> TableSet::update(std::vector<PublishedTable> published,
                                          ImportWriter& out) {
  Update update;
  std::map<std::uint32_t, ImportedTable> tables;
  std::set<std::string> topics;
  for (PublishedTable& table : published) {
    const std::string topic = topic_of(table);
    if (!topics.insert(topic).second) {
      return Error(Errc::kInvalidConfig,
                   fmt::format("table {} and another one would both be written to topic {}; rename "
                               "one, or give it a publication and an import of its own",
                               json_string(table.text()), topic));
    }
    const ImportedTable* const earlier = find(table.oid);
    if (earlier == nullptr || earlier->topic != topic ||
        earlier->catalog.key_types != table.key_types) {
      WEIR_TRY(open_topic(topic, table, out));
    }
    TablePosition& position = position_.tables[topic];
    update.has_changed |=
        position.digest != TableDigest::of(table) || !position.unknown_partitions.empty();
    update.has_new_copy |= plan_copy(table, position);
    const std::uint32_t oid = table.oid;
    tables[oid] = {topic, std::move(table), &position};
  }
  for (auto& [topic, position] : position_.tables) {
    if (!topics.contains(topic) && std::exchange(position.digest, {}) != TableDigest()) {
      WEIR_WARN("the table of topic {} has left the publication; the topic keeps its last rows",
                topic);
      update.has_changed = true;
    }
  }
  tables_ = std::move(tables);
  return update;
}

bool TableSet::has_work() const {
  return std::ranges::any_of(tables_, [](const auto& table) {
    const TablePosition& position = *table.second.position;
    return position.copies_from || position.sweep || !position.unknown_partitions.empty();
  });
}

bool TableSet::is_current(const std::vector<PublishedTable>& published) const {
  return published.size() == tables_.size() &&
         std::ranges::all_of(published, [this](const PublishedTable& table) {
           const ImportedTable* const known = find(table.oid);
           return known != nullptr && known->catalog == table;
         });
}

std::vector<std::string> TableSet::stalled_topics() const {
  std::vector<std::string> topics;
  for (const auto& [topic, position] : position_.tables) {
    if (position.digest == TableDigest()) {
      topics.push_back(topic);
    }
  }
  return topics;
}

const ImportedTable* TableSet::next_to_copy() const {
  const auto found = std::ranges::find_if(
      tables_, [](const auto& table) { return table.second.position->copies_from.has_value(); });
  return found == tables_.end() ? nullptr : &found->second;
}

const ImportedTable* TableSet::next_to_sweep() const {
  const auto found = std::ranges::find_if(tables_, [](const auto& table) {
    return table.second.position->sweep && table.second.position->copies_from != 0;
  });
  return found == tables_.end() ? nullptr : &found->second;
}

}  // namespace weir::importing
