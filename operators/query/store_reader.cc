#include "operators/commit/log_scan.h"
#include "operators/query/store_location.h"
#include "operators/query/store_pages.h"
#include "operators/query/store_registry.h"

#include <weir/operators/store_reader.h>
#include <weir/runtime/internal/temporary_directory.h>
#include <weir/runtime/memory_budget.h>
#include <weir/state/checkpoint_validity.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir {
namespace {

ReadOnlyByteStore::Visitor reader_visitor(
    const std::function<bool(const StoreReader::Row&)>& visit) {
  return [&visit](ReadOnlyByteStore::Row& row) {
    return visit({std::move(row.key), std::move(row.value), row.timestamp});
  };
}

}  // namespace

// Restores private copies of the store's partitions over the read-only checkpoints, and queries
// them like those of a running application. A partition whose changelog tail does not fit in memory
// is restored over a copy of its checkpoint in a temporary database.
class StoreReader::Impl {
 public:
  Impl(Backend& log, internal::StoreLocation location, const Options& options)
      : log_(log),
        location_(std::move(location)),
        registry_(std::make_shared<internal::StoreRegistry>(options.application_id,
                                                            std::vector<internal::PlanStore>())),
        rows_(registry_, options.store, Duration::zero()) {
    registry_->declare(options.store,
                       {.types = {{nullptr, store().key_serde}, {nullptr, store().value_serde}},
                        .schema = store().schema,
                        .session_value = location_.session_value});
    registry_->open();
  }

  const internal::RecordedPlan::Store& store() const { return location_.store; }

  Status open(FileSystem& files) {
    std::vector<std::string> names;
    if (const std::string& path = location_.database_path;
        !path.empty() && path_exists(files, path)) {
      WEIR_TRY_ASSIGN(database_, state::open_rocksdb_checkpoints(files, path, {.read_only = true}));
      WEIR_TRY_ASSIGN(names, database_->list_stores());
    }
    WEIR_TRY_ASSIGN(const auto changelog,
                    internal::describe_if_exists(log_.admin(), store().changelog_topic));
    // Without a changelog, the checkpoints give the partition count.
    for (std::int32_t p = 0;; ++p) {
      const std::string name = fmt::format("{}-{}", store().name, p);
      const bool has_checkpoint = std::ranges::count(names, name) > 0;
      if (changelog.has_value() ? p == changelog->partitions : p > 0 && !has_checkpoint) {
        return {};
      }
      parts_.push_back({.changelog = {store().changelog_topic, PartitionId(p)}});
      if (has_checkpoint) {
        WEIR_TRY_ASSIGN(parts_.back().checkpoint, database_->open_store(name));
      }
      WEIR_TRY(find_tail(parts_.back()));
    }
  }

  const std::string& name() const { return rows_.name(); }
  std::int64_t tail_offsets() const {
    std::int64_t offsets = 0;
    for (const Part& part : parts_) {
      offsets += std::max<std::int64_t>(0, part.end.value() - part.start.value());
    }
    return offsets;
  }

  // The first call reads the tails.
  Result<ReadOnlyByteStore> rows() {
    for (Part& part : parts_) {
      if (part.copy == nullptr) {
        WEIR_TRY_ASSIGN(part.copy, restore(part));
        registry_->publish(rows_.name(), *part.copy, part.changelog.partition,
                           static_cast<std::int32_t>(parts_.size()));
      }
    }
    return rows_;
  }

 private:
  struct Part {
    TopicPartition changelog;
    Offset start = Offset(0);
    Offset end = Offset(0);
    std::unique_ptr<state::CheckpointStore> checkpoint = {};
    std::unique_ptr<state::KeyValueStore> copy = {};
  };

  Status find_tail(Part& part) const {
    std::optional<state::StorePosition> position;
    if (part.checkpoint != nullptr) {
      WEIR_TRY_ASSIGN(position, part.checkpoint->position());
    }
    WEIR_TRY_ASSIGN(
        const state::ChangelogFacts facts,
        state::changelog_facts(log_.admin(), part.changelog, position, true, system_clock().now()));
    const auto verdict = state::judge_checkpoint(position, facts).verdict;
    part.start = facts.log_start;
    part.end = facts.exists ? facts.readable_end : facts.log_start;
    if (verdict == state::CheckpointVerdict::kValid) {
      part.start = position->next_offset;
    } else if (verdict != state::CheckpointVerdict::kChangelogLost ||
               location_.session_value.has_value()) {
      part.checkpoint.reset();
    }
    return {};
  }

  // The part of the memory budget for the tails.
  static std::size_t tails_bytes_max() {
    constexpr std::size_t kTailsBytesMin = 1U << 20U;
    return std::max(MemoryBudget::process().max_bytes() / 4, kTailsBytesMin);
  }

  Result<std::unique_ptr<state::KeyValueStore>> restore(Part& part) {
    // Without a memory bound of its own, the copy never writes to the read-only checkpoint.
    WEIR_TRY_ASSIGN(auto copy, open_copy(part, SIZE_MAX / 4));
    const std::size_t room = tails_bytes_max() - std::min(tails_bytes_max(), tails_bytes_);
    WEIR_TRY_ASSIGN(const bool fits, apply_tail(part, *copy, room));
    if (fits) {
      tails_bytes_ += copy->bytes_used();
      return copy;
    }
    copy.reset();
    WEIR_TRY(move_to_scratch(part));
    constexpr std::size_t kHotBytesMin = 1U << 20U;
    WEIR_TRY_ASSIGN(copy,
                    open_copy(part, std::max(tails_bytes_max() / parts_.size(), kHotBytesMin)));
    WEIR_TRY(apply_tail(part, *copy, SIZE_MAX).status());
    return copy;
  }

  Result<std::unique_ptr<state::KeyValueStore>> open_copy(const Part& part,
                                                          std::size_t hot_bytes_max) const {
    const state::StoreOptions options{
        .name = rows_.name(),
        .mode = part.checkpoint == nullptr ? state::StoreMode::kMemory : state::StoreMode::kHot,
        .hot_bytes_max = hot_bytes_max,
        .schema = store().schema,
        .deletes_expired_rows = false,
        .yields_memory = false};
    return state::KeyValueStore::open(options, part.checkpoint.get(), nullptr, system_clock());
  }

  // Returns false if the tail takes more than `room`. A short tail always fits.
  Result<bool> apply_tail(const Part& part, state::KeyValueStore& copy, std::size_t room) const {
    constexpr std::size_t kShortTailBytes = 256U << 10U;
    const std::size_t empty_bytes = copy.bytes_used();
    bool fits = true;
    const auto apply = [&](PartitionId /*partition*/, const RecordView& record) -> Result<bool> {
      if (record.offset >= part.end) {
        return false;
      }
      state::StorePosition after;
      after.next_offset = record.offset.next();
      if (!record.key.is_null()) {
        WEIR_TRY(copy.restore({&record, 1}, after));
      }
      fits = copy.bytes_used() <= std::max(room, empty_bytes + kShortTailBytes);
      return fits;
    };
    if (part.start < part.end) {
      WEIR_TRY(internal::scan_committed(log_, part.changelog, part.start, apply).status());
    }
    return fits;
  }

  // Replaces the part's checkpoint by a writable copy.
  Status move_to_scratch(Part& part) {
    if (scratch_ == nullptr) {
      WEIR_TRY_ASSIGN(const std::string path, scratch_directory_.emplace().create("weir-state"));
      WEIR_TRY_ASSIGN(scratch_, state::open_rocksdb_checkpoints(posix_file_system(),
                                                                join_path(path, "copy"), {}));
    }
    WEIR_TRY_ASSIGN(auto copy, scratch_->open_store(fmt::format("copy-{}", scratch_stores_++)));
    if (part.checkpoint != nullptr) {
      WEIR_TRY_ASSIGN(const auto position, part.checkpoint->position());
      WEIR_TRY_ASSIGN(const auto rows, part.checkpoint->scan({}, std::nullopt));
      bool is_first = true;
      const auto next = [&](state::StoreChange& change) {
        if (!std::exchange(is_first, false) && rows->valid()) {
          rows->next();
        }
        if (rows->valid()) {
          change = {rows->key(), rows->value()};
        }
        return rows->valid();
      };
      WEIR_TRY(copy->ingest(next, position.value_or(state::StorePosition())));
      WEIR_TRY(rows->status());
    }
    part.checkpoint = std::move(copy);
    return {};
  }

  Backend& log_;
  const internal::StoreLocation location_;
  std::unique_ptr<state::CheckpointDatabase> database_;
  std::optional<internal::TemporaryDirectory> scratch_directory_;
  std::unique_ptr<state::CheckpointDatabase> scratch_;
  std::size_t scratch_stores_ = 0;
  std::size_t tails_bytes_ = 0;  // of the copies over read-only checkpoints
  std::vector<Part> parts_;
  std::shared_ptr<internal::StoreRegistry> registry_;
  ReadOnlyByteStore rows_;
};

StoreReader::StoreReader(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
StoreReader::~StoreReader() = default;

Result<std::unique_ptr<StoreReader>> StoreReader::open(Backend& log, FileSystem& files,
                                                       const Options& options) {
  WEIR_TRY_ASSIGN(internal::StoreLocation location, internal::locate_store(log, files, options));
  auto impl = std::make_unique<Impl>(log, std::move(location), options);
  WEIR_TRY(impl->open(files));
  return std::unique_ptr<StoreReader>(new StoreReader(std::move(impl)));
}

const std::string& StoreReader::key_serde() const {
  return impl_->store().key_serde;
}
const std::string& StoreReader::value_serde() const {
  return impl_->store().value_serde;
}
std::string StoreReader::key_layout() const {
  return internal::layout_or_serde(impl_->store().key_layout, key_serde());
}
std::string StoreReader::value_layout() const {
  return internal::layout_or_serde(impl_->store().value_layout, value_serde());
}
const state::StoreSchema& StoreReader::schema() const {
  return impl_->store().schema;
}

std::int64_t StoreReader::tail_offsets() const {
  return impl_->tail_offsets();
}

HttpAnswer StoreReader::page(const HttpRequest& request) {
  const StoreDescription store{.name = impl_->name(),
                               .key_type = key_layout(),
                               .value_type = value_layout(),
                               .schema = schema()};
  return internal::store_answer(impl_->rows(), store, request);
}

Result<std::optional<StoreReader::Row>> StoreReader::get(ByteView key) {
  WEIR_TRY_ASSIGN(const ReadOnlyByteStore rows, impl_->rows());
  WEIR_TRY_ASSIGN(auto row, rows.get(key));
  if (!row.has_value()) {
    return std::optional<Row>();
  }
  return std::optional(Row{std::move(row->key), std::move(row->value), row->timestamp});
}

Status StoreReader::scan(ByteView from, std::optional<ByteView> to,
                         const std::function<bool(const Row&)>& row) {
  WEIR_TRY_ASSIGN(const ReadOnlyByteStore rows, impl_->rows());
  return rows.scan_bytes({std::string(from), std::optional<std::string>(to)}, reader_visitor(row));
}

Status StoreReader::range(ByteView from, std::optional<ByteView> to,
                          const std::function<bool(const Row&)>& row) {
  WEIR_TRY_ASSIGN(const ReadOnlyByteStore rows, impl_->rows());
  return rows.scan({std::string(from), std::optional<std::string>(to)}, reader_visitor(row));
}

Status StoreReader::scan_timed(const TimedQuery& query,
                               const std::function<bool(const TimedRow&)>& row) {
  WEIR_TRY_ASSIGN(const ReadOnlyByteStore rows, impl_->rows());
  return rows.scan_timed(query,
                         [&](const TimedRow& found, ByteView /*cursor*/) { return row(found); });
}

}  // namespace weir
