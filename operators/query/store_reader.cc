#include "operators/app/state_directory.h"
#include "operators/plan/recorded_plan.h"
#include "operators/query/partitioned_rows.h"

#include <weir/operators/store_reader.h>
#include <weir/runtime/endian.h>
#include <weir/state/checkpoint_store.h>
#include <weir/state/checkpoint_validity.h>

#include <fmt/core.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>

namespace weir {

namespace {

using Row = internal::PartitionedRows::Row;

Result<std::pair<std::string, Timestamp>> split_stored(ByteView stored, const std::string& name) {
  if (stored.size() < sizeof(Timestamp)) {
    return Error(Errc::kCorrupt, fmt::format("checkpoint {} has a value of {} bytes, shorter than "
                                             "its timestamp",
                                             name, stored.size()));
  }
  return std::pair(std::string(stored.substr(sizeof(Timestamp))),
                   load_be<Timestamp>(stored.data()));
}

// One partition: its checkpoint under the tail of its changelog.
class Part {
 public:
  Part(std::string name, TopicPartition changelog)
      : name_(std::move(name)), changelog_(std::move(changelog)) {}

  Status open(state::CheckpointDatabase* database, Admin& admin, Timestamp now) {
    std::optional<state::StorePosition> position;
    if (database != nullptr) {
      WEIR_TRY_ASSIGN(const std::vector<std::string> names, database->list_stores());
      if (std::find(names.begin(), names.end(), name_) != names.end()) {
        WEIR_TRY_ASSIGN(checkpoint_, database->open_store(name_));
        WEIR_TRY_ASSIGN(position, checkpoint_->position());
      }
    }
    WEIR_TRY_ASSIGN(const state::ChangelogFacts facts,
                    state::changelog_facts(admin, changelog_, position, true, now));
    const auto verdict = state::judge_checkpoint(position, facts).verdict;
    start_ = facts.log_start;
    end_ = facts.exists ? facts.readable_end : facts.log_start;
    if (verdict == state::CheckpointVerdict::kValid) {
      start_ = position->next_offset;
    } else if (verdict != state::CheckpointVerdict::kChangelogLost) {
      checkpoint_.reset();
    }
    return {};
  }

  // Reads the tail once.
  Status load_tail(Backend& log) {
    if (is_loaded_ || start_ >= end_) {
      is_loaded_ = true;
      return {};
    }
    WEIR_TRY_ASSIGN(const std::unique_ptr<RecordSource> source,
                    log.make_source({.read_committed = true}));
    WEIR_TRY(source->assign({changelog_}));
    WEIR_TRY(source->seek(0, start_));
    while (source->position(0) < end_) {
      WEIR_TRY_ASSIGN(const std::vector<RecordBlock> blocks, source->poll(std::chrono::seconds(5)));
      if (blocks.empty()) {
        return Error(Errc::kTimedOut, fmt::format("changelog {} gave no records up to offset {}",
                                                  changelog_.to_string(), end_.value()));
      }
      for (const RecordBlock& block : blocks) {
        WEIR_TRY(apply(block));
      }
    }
    is_loaded_ = true;
    return {};
  }

  Result<std::optional<Row>> get(ByteView key) {
    if (const auto found = tail_.find(key); found != tail_.end()) {
      return found->second;
    }
    if (checkpoint_ == nullptr) {
      return std::optional<Row>();
    }
    WEIR_TRY_ASSIGN(const std::optional<std::string> stored, checkpoint_->get(key));
    if (!stored.has_value()) {
      return std::optional<Row>();
    }
    WEIR_TRY_ASSIGN(auto split, split_stored(*stored, name_));
    return std::optional<Row>(Row{std::string(key), std::move(split.first), split.second});
  }

  Result<std::vector<Row>> read_page(const state::KeyRange& range, std::size_t limit) {
    const auto first = tail_.lower_bound(range.from);
    const auto last = range.to.has_value() ? tail_.lower_bound(*range.to) : tail_.end();
    std::unique_ptr<state::CheckpointIterator> stored;
    if (checkpoint_ != nullptr) {
      const std::optional<ByteView> to(range.to);
      WEIR_TRY_ASSIGN(stored, range.reverse ? checkpoint_->scan_reverse(range.from, to)
                                            : checkpoint_->scan(range.from, to));
    }
    return range.reverse ? overlay(std::reverse_iterator(last), std::reverse_iterator(first),
                                   stored.get(), std::greater<>(), limit)
                         : overlay(first, last, stored.get(), std::less<>(), limit);
  }

 private:
  // A row or a tombstone in the tail hides the row of the checkpoint.
  template <class Iterator, class Before>
  Result<std::vector<Row>> overlay(Iterator tail, const Iterator& end,
                                   state::CheckpointIterator* stored, Before before,
                                   std::size_t limit) const {
    std::vector<Row> page;
    const auto has_stored = [&] { return stored != nullptr && stored->valid(); };
    while (page.size() < limit && (tail != end || has_stored())) {
      if (tail == end || (has_stored() && before(stored->key(), tail->first))) {
        WEIR_TRY_ASSIGN(auto split, split_stored(stored->value(), name_));
        page.push_back({std::string(stored->key()), std::move(split.first), split.second});
        stored->next();
        continue;
      }
      if (has_stored() && stored->key() == tail->first) {
        stored->next();
      }
      if (tail->second.has_value()) {
        page.push_back(*tail->second);
      }
      ++tail;
    }
    WEIR_TRY(stored == nullptr ? Status() : stored->status());
    return page;
  }

  Status apply(const RecordBlock& block) {
    WEIR_TRY(block.status);
    for (const RecordView& record : block.records) {
      if (record.key.is_null()) {
        continue;
      }
      std::optional<Row>& row = tail_[std::string(record.key.view())];
      row.reset();
      if (!record.value.is_null()) {
        row =
            Row{std::string(record.key.view()), std::string(record.value.view()), record.timestamp};
      }
    }
    return {};
  }

  using Tail = std::map<std::string, std::optional<Row>, std::less<>>;
  const std::string name_;
  const TopicPartition changelog_;
  std::unique_ptr<state::CheckpointStore> checkpoint_;
  Offset start_;
  Offset end_;
  bool is_loaded_ = false;
  Tail tail_;
};

Error no_application(FileSystem& files, const StoreReader::Options& options) {
  std::vector<std::string> names;
  if (const auto entries = files.list(options.state_dir); entries.ok()) {
    for (const DirectoryEntry& entry : *entries) {
      if (entry.kind == FileKind::kDirectory) {
        names.push_back(entry.name);
      }
    }
  }
  return {
      Errc::kNotFound,
      fmt::format(
          "no application {} has state in {}; there {}", options.application_id, options.state_dir,
          names.empty() ? std::string("is none") : fmt::format("are: {}", fmt::join(names, ", ")))};
}

Result<internal::RecordedPlan::Store> find_store(const internal::RecordedPlan& plan,
                                                 const std::string& name) {
  std::vector<std::string> names;
  for (const internal::RecordedPlan::Store& store : plan.stores) {
    if (store.name == name) {
      return store;
    }
    names.push_back(store.name);
  }
  return Error(Errc::kNotFound, fmt::format("application {} has no store {}; its stores: {}",
                                            plan.application_id, name, fmt::join(names, ", ")));
}

}  // namespace

class StoreReader::Impl final : public internal::PartitionedRows {
 public:
  explicit Impl(Backend& log) : log_(log) {}

  Status open(FileSystem& files, const Options& options) {
    const std::string folder =
        internal::StateDirectory::path_of(options.state_dir, options.application_id);
    const std::string plan_path = join_path(folder, internal::kRecordedPlanFile);
    if (!path_exists(files, plan_path)) {
      return no_application(files, options);
    }
    WEIR_TRY_ASSIGN(const std::string bytes, read_file(files, plan_path));
    WEIR_TRY_ASSIGN(const internal::RecordedPlan plan, internal::decode_recorded_plan(bytes));
    WEIR_TRY_ASSIGN(store_, find_store(plan, options.store));
    const std::string database = internal::StateDirectory::database_path(folder);
    if (path_exists(files, database)) {
      WEIR_TRY_ASSIGN(database_,
                      state::open_rocksdb_checkpoints(files, database, {.read_only = true}));
    }
    return open_parts();
  }

  const internal::RecordedPlan::Store& store() const { return store_; }

  Status visit(ByteView from, std::optional<ByteView> to, state::KeyOrder order,
               const std::function<bool(const StoreReader::Row&)>& function) {
    return scan({.from = std::string(from), .to = std::optional<std::string>(to)}, order,
                [&](Row& row) {
                  return function({std::move(row.key), std::move(row.value), row.timestamp});
                });
  }

 private:
  Result<std::int32_t> partitions() override { return static_cast<std::int32_t>(parts_.size()); }
  Result<std::optional<Row>> get_in(std::int32_t partition, ByteView key) override {
    Part& part = parts_[static_cast<std::size_t>(partition)];
    WEIR_TRY(part.load_tail(log_));
    return part.get(key);
  }
  Result<std::vector<Row>> read_page(std::int32_t partition, const state::KeyRange& range,
                                     std::size_t limit) override {
    Part& part = parts_[static_cast<std::size_t>(partition)];
    WEIR_TRY(part.load_tail(log_));
    return part.read_page(range, limit);
  }

  Status open_parts() {
    const Result<TopicDescription> changelog = log_.admin().describe_topic(store_.changelog_topic);
    std::int32_t partitions = 0;
    if (changelog.ok()) {
      partitions = changelog->partitions;
    } else if (changelog.error().code() != Errc::kUnknownTopic) {
      return changelog.status();
    } else if (database_ != nullptr) {
      WEIR_TRY_ASSIGN(const std::vector<std::string> names, database_->list_stores());
      while (std::find(names.begin(), names.end(), part_name(partitions)) != names.end()) {
        ++partitions;
      }
    }
    for (std::int32_t p = 0; p < partitions; ++p) {
      parts_.emplace_back(part_name(p), TopicPartition{store_.changelog_topic, PartitionId(p)});
      WEIR_TRY(parts_.back().open(database_.get(), log_.admin(), system_clock().now()));
    }
    return {};
  }
  std::string part_name(std::int32_t partition) const {
    return fmt::format("{}-{}", store_.name, partition);
  }

  Backend& log_;
  internal::RecordedPlan::Store store_;
  std::unique_ptr<state::CheckpointDatabase> database_;
  std::vector<Part> parts_;
};

StoreReader::StoreReader(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
StoreReader::~StoreReader() = default;

Result<std::unique_ptr<StoreReader>> StoreReader::open(Backend& log, FileSystem& files,
                                                       const Options& options) {
  auto impl = std::make_unique<Impl>(log);
  WEIR_TRY(impl->open(files, options));
  return std::unique_ptr<StoreReader>(new StoreReader(std::move(impl)));
}

const std::string& StoreReader::key_serde() const {
  return impl_->store().key_serde;
}
const std::string& StoreReader::value_serde() const {
  return impl_->store().value_serde;
}
Result<std::optional<StoreReader::Row>> StoreReader::get(ByteView key) {
  WEIR_TRY_ASSIGN(auto row, impl_->get(key));
  if (!row.has_value()) {
    return std::optional<Row>();
  }
  return std::optional(Row{std::move(row->key), std::move(row->value), row->timestamp});
}
Status StoreReader::scan(ByteView from, std::optional<ByteView> to,
                         const std::function<bool(const Row&)>& row) {
  return impl_->visit(from, to, state::KeyOrder::kBytes, row);
}
Status StoreReader::range(ByteView from, std::optional<ByteView> to,
                          const std::function<bool(const Row&)>& row) {
  return impl_->visit(from, to, state::key_order_of(key_serde()), row);
}

}  // namespace weir
