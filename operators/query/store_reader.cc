#include "operators/commit/log_scan.h"
#include "operators/query/store_location.h"
#include "operators/query/store_pages.h"
#include "operators/query/store_registry.h"

#include <weir/operators/store_reader.h>
#include <weir/state/checkpoint_validity.h>

#include <fmt/core.h>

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
// them like those of a running application.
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

  // Without a memory bound, the copy never writes a checkpoint.
  Result<std::unique_ptr<state::KeyValueStore>> restore(const Part& part) const {
    const state::StoreOptions options{
        .name = rows_.name(),
        .mode = part.checkpoint == nullptr ? state::StoreMode::kMemory : state::StoreMode::kHot,
        .hot_bytes_max = SIZE_MAX / 4,
        .schema = store().schema,
        .deletes_expired_rows = false,
        .yields_memory = false};
    WEIR_TRY_ASSIGN(auto copy, state::KeyValueStore::open(options, part.checkpoint.get(), nullptr,
                                                          system_clock()));
    const auto apply = [&](PartitionId /*partition*/, const RecordView& record) -> Result<bool> {
      if (record.offset < part.end && !record.key.is_null()) {
        WEIR_TRY(copy->restore({&record, 1}, state::StorePosition()));
      }
      return record.offset < part.end;
    };
    if (part.start < part.end) {
      WEIR_TRY(internal::scan_committed(log_, part.changelog, part.start, apply).status());
    }
    return copy;
  }

  Backend& log_;
  const internal::StoreLocation location_;
  std::unique_ptr<state::CheckpointDatabase> database_;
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
