#include "apps/lib/import/postgres/table_set.h"

#include "apps/lib/import/postgres/table_sql.h"
#include "apps/lib/import/postgres/topic_names.h"

#include <weir/runtime/internal/topic_adoption.h>
#include <weir/runtime/json_text.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <numeric>
#include <utility>

namespace weir::importing {
namespace {

using ProblemKind = SourceProblems::Kind;

// The position holds the lacking keys of all tables. With more, the table that has most is copied.
constexpr std::size_t kLackingBytesMax = 128U << 10U;

std::size_t lacking_bytes_of(const ImportedTable* table) {
  const std::set<std::string>& keys = table->position->lacking;
  return std::transform_reduce(keys.begin(), keys.end(), std::size_t{0}, std::plus(),
                               [](const std::string& key) { return key.size(); });
}

std::string new_topic_remedy(const std::string& topic) {
  return fmt::format(
      "delete topic {}, which the import then fills again, and reset its readers with `weir app "
      "reset`",
      topic);
}

bool is_newly_attached(const ImportedTable& table, std::uint32_t oid) {
  const auto& earlier = table.position->digest.details;
  return table.catalog.attached.contains(oid) &&
         !(earlier &&
           std::ranges::binary_search(earlier->partitions, oid, {}, &TablePartition::oid));
}

KeyText key_text_of(const PublishedTable& table) {
  return table.key.is_loose ? KeyText::kCanonical : KeyText::kVerbatim;
}

}  // namespace

// Readers that convert keys would take the tombstone of a key in another form for the new row's.
Status TableSet::open_topic(const std::string& topic, const PublishedTable& table,
                            ImportWriter& out) {
  TopicConfig config = table.has_key() ? TopicConfig{{"cleanup.policy", "compact"},
                                                     {"min.compaction.lag.ms", "604800000"}}
                                       : internal::keeping_all_records();
  config.emplace("message.timestamp.type", "CreateTime");
  WEIR_TRY_ASSIGN(const bool has_records, out.open_topic(topic, config));
  const bool is_known = position_.tables.contains(topic);
  if (has_records && !is_known) {
    return Error(Errc::kInvalidConfig,
                 fmt::format("topic {} has records that import {} did not write; delete it, or "
                             "choose another name for the import",
                             topic, import_name_));
  }
  TablePosition& position = position_.tables[topic];
  TopicForm& form = position.form;
  if (form.key_types != table.key.types) {
    if (has_records || (is_known && form.key_types.empty() == table.has_key())) {
      return Error(
          Errc::kInvalidConfig,
          fmt::format("the primary key of table {} has changed from ({}) to ({}); undo that, or {}",
                      table.text(), form.key_types, table.key.types, new_topic_remedy(topic)));
    }
    position = {.form = {.table = {}, .key_types = table.key.types}};
  }
  form.table = table.sql();
  form.key_text = has_records ? form.key_text : key_text_of(table);
  if (table.has_key() ? !position.digest.is_empty() : position.digest.is_of(table)) {
    return {};
  }
  form.has_inserts = form.has_inserts && has_records;
  position = {.form = form, .has_gap = form.has_inserts};
  position.copy = position.has_gap ? std::nullopt : std::optional(TableCopy());
  position.sweep = has_records && table.has_key() ? std::optional(TableSweep()) : std::nullopt;
  return {};
}

Status TableSet::admit(const std::string& topic, const PublishedTable& table, ImportWriter& out) {
  if (!table.needs.empty()) {
    return Error(Errc::kInvalidConfig,
                 fmt::format("table {} is not imported until an administrator runs: {}",
                             table.text(), fmt::join(table.needs, " ")));
  }
  // Where deleting the topic is a remedy, it is no loss.
  if (const auto known = position_.tables.find(topic); known != position_.tables.end()) {
    const TablePosition& position = known->second;
    const bool may_be_deleted = position.digest.is_empty() || position.has_gap ||
                                position.differs || position.form.key_types != table.key.types ||
                                position.form.key_text != key_text_of(table);
    WEIR_TRY_ASSIGN(const bool is_deleted, may_be_deleted ? out.forget_if_deleted(topic) : false);
    if (is_deleted) {
      position_.tables.erase(known);
      problems_.keep_only(ProblemKind::kRefused, topic);
    }
  }
  const ImportedTable* const earlier = find(table.oid);
  if (earlier == nullptr || earlier->catalog != table || earlier->topic != topic) {
    WEIR_TRY(open_topic(topic, table, out));
  }
  const bool is_news = earlier != nullptr ? earlier->catalog.omitted != table.omitted
                                          : position_.tables.at(topic).digest.columns.count !=
                                                table.facts.columns.size();
  if (is_news && !table.omitted.empty()) {
    WEIR_WARN("topic {} lacks the columns {}, which are generated or not granted to the role",
              topic, json_string(table.omitted));
  }
  if (earlier == nullptr && table.key.is_ambiguous) {
    WEIR_WARN(
        "equal keys of table {} can have different text, as '1 day' and '24 hours' do; if a key is "
        "updated that way, read it as a string, or its row can be lost",
        table.text());
  }
  problems_.clear(ProblemKind::kRefused, topic);
  problems_.clear(ProblemKind::kGone, topic);
  return {};
}

void TableSet::note_gap(const ImportedTable& table) {
  table.position->has_gap = true;
  problems_.set(ProblemKind::kGap, table.topic,
                fmt::format("inserts into table {} may be missing, and a new copy would repeat the "
                            "others because it has no key; {}",
                            table.catalog.text(), new_topic_remedy(table.topic)));
}

void TableSet::note_other_change(const ImportedTable& table) {
  table.position->differs = true;
  problems_.set(ProblemKind::kIgnoredChange, table.topic,
                fmt::format("an update, a deletion or DDL may have changed the rows of table {}, "
                            "but without a primary key its topic has only its inserts; {}",
                            table.catalog.text(), new_topic_remedy(table.topic)));
}

// An insert stays as it was made, whatever happens to its row.
void TableSet::plan_inserts(const ImportedTable& table, const KeepsRows& keeps_rows) {
  TablePosition& position = *table.position;
  // After a crash of the server, the stream resumes at the last imported transaction.
  if (position.copied && position_.last_commit.lsn >= position.copied->end) {
    position.copied.reset();
  }
  if (position.has_gap || (!position.copy && may_confuse_columns(position.digest, table.catalog))) {
    note_gap(table);
    return;
  }
  const auto has_only_inserts = [&](std::uint32_t oid) {
    TableSql rows(sql_, table.catalog);
    if (rows.may_have_rows_from_ddl(oid)) {
      return false;
    }
    // Transaction ids do not show whether a newer transaction ended before ATTACH took its lock.
    if (is_newly_attached(table, oid) && rows.may_have_rows(oid)) {
      WEIR_WARN(
          "a partition that was attached to table {} already has rows, and topic {} lacks any that "
          "were inserted while ATTACH PARTITION's transaction was open; if rows are missing, "
          "delete the topic and start the import once with --resync",
          table.catalog.text(), table.topic);
    }
    return true;
  };
  if (position.differs ||
      (!position.copy && !keeps_inserts(table.catalog, position, keeps_rows, has_only_inserts))) {
    note_other_change(table);
  }
}

void TableSet::check_children(const ImportedTable& table) {
  if (table.catalog.child_needs.empty()) {
    problems_.clear(ProblemKind::kLacksChildren, table.topic);
    return;
  }
  problems_.set(
      ProblemKind::kLacksChildren, table.topic,
      fmt::format(
          "no topic has the rows of inheritance children of table {} that are not "
          "published. A child does not inherit the key, and PostgreSQL refuses updates and "
          "deletions in a published table without a key or a replica identity; to give each "
          "child its own topic, run: {}",
          table.catalog.text(), fmt::join(table.catalog.child_needs, " ")));
}

// Returns whether a copy begins or restarts.
bool TableSet::plan(const ImportedTable& table) {
  TablePosition& position = *table.position;
  bool has_new_copy = position.digest.is_empty();
  // VACUUM FULL stores the default of a new column in the rows, and leaves no trace of that.
  const KeepsRows keeps_rows = [&](std::uint32_t oid) {
    return position.digest.columns.count == table.catalog.facts.columns.size() &&
           TableSql(sql_, table.catalog).keeps_rows_from(position_.horizon, oid);
  };
  if (!table.catalog.has_key()) {
    plan_inserts(table, keeps_rows);
  } else if (!has_new_copy) {
    has_new_copy = plan_repair(table.catalog, position, keeps_rows);
  }
  position.digest = TableDigest::of(table.catalog);
  position.unknown_marks.clear();
  position.unknown_partitions.clear();
  if (position.form.key_text != key_text_of(table.catalog)) {
    problems_.set(ProblemKind::kLooseKey, table.topic,
                  fmt::format("Weir 0.5 began the topic of table {}, so its readers can lose a row "
                              "whose key changes only its text, as from 1 to 1.00; {}",
                              table.catalog.text(), new_topic_remedy(table.topic)));
  }
  return has_new_copy;
}

// Its events are skipped from now on, so it needs a new copy when it returns.
void TableSet::exclude(const std::string& topic, ProblemKind kind, const Error& error) {
  if (const auto known = position_.tables.find(topic); known != position_.tables.end()) {
    known->second = {.form = known->second.form};
  }
  problems_.keep_only(kind, topic);
  problems_.set(kind, topic, error);
}

Status TableSet::exclude_gone(const std::set<std::string>& published, ImportWriter& out) {
  for (auto next = position_.tables.begin(); next != position_.tables.end();) {
    const std::string topic = (next++)->first;
    if (published.contains(topic)) {
      continue;
    }
    WEIR_TRY_ASSIGN(const bool is_deleted, out.forget_if_deleted(topic));
    if (is_deleted) {
      position_.tables.erase(topic);
      problems_.keep_only(ProblemKind::kGone, topic);
      problems_.clear(ProblemKind::kGone, topic);
      continue;
    }
    exclude(topic, ProblemKind::kGone,
            Error(Errc::kNotFound,
                  fmt::format("the table of topic {0} has left the publication, so the topic keeps "
                              "its last rows. If it was recreated, add it with ALTER PUBLICATION, "
                              "with any column list and row filter that it had. If it was retired "
                              "or renamed, run `weir topic delete {0}`",
                              topic)));
  }
  return {};
}

Result<TableSet::Update> TableSet::update(ImportWriter& out) {
  const MonotonicTime began_at = system_clock().monotonic();
  WEIR_TRY_ASSIGN(const SourceSnapshot snapshot, SourceSnapshot::of(sql_));
  WEIR_TRY_ASSIGN(std::vector<PublishedTable> published, catalog_.tables());
  const std::vector<std::string> topics = topics_of_tables(import_name_, published, position_);
  Update update;
  std::map<std::uint32_t, ImportedTable> tables;
  for (std::size_t i = 0; i < published.size(); ++i) {
    const Status admitted = admit(topics[i], published[i], out);
    if (admitted.ok()) {
      ImportedTable& table = tables[published[i].oid];
      table = {topics[i], published[i], &position_.tables.at(topics[i])};
      update.has_new_copy |= plan(table);
      check_children(table);
      continue;
    }
    const Errc code = admitted.error().code();
    if (position_.lsn == 0 || (code != Errc::kInvalidConfig && code != Errc::kInvalidTopic)) {
      return admitted.error();
    }
    exclude(topics[i], ProblemKind::kRefused, admitted.error());
  }
  tables_ = std::move(tables);
  active_.clear();
  for (const auto& [oid, table] : tables_) {
    if (has_work(table)) {
      active_.emplace(oid, &table);
    }
  }
  WEIR_TRY(exclude_gone({topics.begin(), topics.end()}, out));
  problems_.expire(ProblemKind::kRefused, began_at);
  update.has_new_catalog = published != published_;
  update.has_changed =
      encoder_.update_all(position_) || (update.has_new_catalog && !published_.empty());
  published_ = std::move(published);
  position_.horizon = snapshot.oldest;
  return update;
}

Result<bool> TableSet::is_current() {
  WEIR_TRY_ASSIGN(const std::vector<PublishedTable> published, catalog_.tables());
  return published == published_;
}

Result<bool> TableSet::has_same_columns(const ImportedTable& table) {
  WEIR_TRY_ASSIGN(const std::vector<PublishedTable> now, catalog_.tables(table.catalog.oid));
  return !now.empty() && !may_confuse_columns(table.position->digest, now.front());
}

Result<bool> TableSet::is_locked(const ImportedTable& table) {
  WEIR_TRY_ASSIGN(const Rows locks, sql_.query("SELECT FROM pg_locks WHERE relation = $1 AND mode "
                                               "= 'AccessExclusiveLock' AND granted",
                                               {std::to_string(table.catalog.oid)}));
  return locks.size() > 0;
}

// Counting again leaves room, so that it is rare.
bool TableSet::add_lacking(const ImportedTable& table, const std::string& key) {
  lacking_bytes_ += table.position->lacking.insert(key).second ? key.size() : 0;
  if (lacking_bytes_ <= kLackingBytesMax) {
    return true;
  }
  std::multimap<std::size_t, const ImportedTable*, std::greater<>> sizes;
  lacking_bytes_ = 0;
  for (const auto& [oid, other] : active_) {
    lacking_bytes_ += sizes.emplace(lacking_bytes_of(other), other)->first;
  }
  auto largest = sizes.begin();
  for (; lacking_bytes_ > kLackingBytesMax / 4 * 3; ++largest) {
    plan_new_copy(largest->second->catalog, *largest->second->position,
                  "too many of its events were incomplete");
    lacking_bytes_ -= largest->first;
  }
  return largest == sizes.begin();
}

std::string TableSet::encode_position() {
  for (const auto& [oid, table] : active_) {
    encoder_.update(table->topic, *table->position);
  }
  std::erase_if(active_, [this](const auto& table) { return !has_work(*table.second); });
  return encoder_.encode(position_);
}

const ImportedTable* TableSet::find(std::uint32_t oid) {
  if (const auto active = active_.find(oid); active != active_.end()) {
    return active->second;
  }
  const auto found = tables_.find(oid);
  return found == tables_.end() ? nullptr : active_[oid] = &found->second;
}

bool TableSet::has_work(const ImportedTable& table) const {
  const TablePosition& position = *table.position;
  return position.needs_reading() || position.sweep || position.has_doubts() ||
         (position.copied && position_.lsn < position.copied->end);
}

bool TableSet::has_work() const {
  return std::ranges::any_of(active_, [this](const auto& table) {
    return has_work(*table.second) && !problems_.is_unreadable(table.second->topic);
  });
}

bool TableSet::has_doubts() const {
  return std::ranges::any_of(
      active_, [](const auto& table) { return table.second->position->has_doubts(); });
}

const ImportedTable* TableSet::next_to_read(std::uint32_t previous, MonotonicTime now) const {
  const auto is_due = [&](const auto& table) {
    return table.second->position->needs_reading() && problems_.may_read(table.second->topic, now);
  };
  auto found = std::find_if(active_.upper_bound(previous), active_.end(), is_due);
  found = found == active_.end() ? std::ranges::find_if(active_, is_due) : found;
  return found == active_.end() ? nullptr : found->second;
}

const ImportedTable* TableSet::next_to_sweep() const {
  const auto found = std::ranges::find_if(active_, [](const auto& table) {
    return table.second->position->sweep && !table.second->position->copies_all();
  });
  return found == active_.end() ? nullptr : found->second;
}

}  // namespace weir::importing
