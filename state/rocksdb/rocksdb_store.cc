#include "state/rocksdb/rocksdb_store.h"

#include "state/checkpoint/position_record.h"
#include "state/rocksdb/key_format.h"
#include "state/rocksdb/status_mapping.h"

#include <fmt/format.h>
#include <rocksdb/db.h>
#include <rocksdb/sst_file_writer.h>
#include <rocksdb/write_batch.h>

#include <algorithm>
#include <exception>
#include <iterator>
#include <optional>
#include <utility>

namespace weir::state {
namespace {

// What a row takes in a file beyond its key and value, with its part of the filter and the index.
constexpr std::size_t kRowOverheadBytes = 16;

// An exception of RocksDB or of the standard library under it (out of memory) stops here.
template <class Call>
auto guarded(const DatabaseOwner& owner, const std::string& doing, Call call) -> decltype(call()) {
  try {
    auto result = call();
    if (!result.ok()) {
      return with_recovery_advice(with_space_advice(result.error(), owner.files(), owner.path(), 0),
                                  owner.path());
    }
    return result;
  } catch (const std::exception& problem) {
    return Error(Errc::kInternal, fmt::format("{}: {}", doing, problem.what()));
  }
}

rocksdb::Slice slice(ByteView bytes) {
  return {bytes.data(), bytes.size()};
}

// Reads rows in blocks and holds nothing of RocksDB between them: however long a scan stays open,
// it keeps no file, no memory table and no lock, and the database can be opened again under it.
class RocksDbIterator final : public CheckpointIterator {
 public:
  RocksDbIterator(std::shared_ptr<DatabaseOwner> owner, std::string name, std::uint64_t epoch,
                  const KeyRange& range)
      : owner_(std::move(owner)),
        name_(std::move(name)),
        epoch_(epoch),
        rest_{.from = stored_key(range.from),
              .to = range.to.has_value() ? stored_key(*range.to) : std::string(1, kUserPrefix + 1),
              .reverse = range.reverse} {
    fetch();
  }

  bool valid() const override { return at_ < rows_.size(); }
  ByteView key() const override { return ByteView(rows_[at_].first).substr(1); }
  ByteView value() const override { return rows_[at_].second; }
  Status status() const override { return status_; }

  void next() override {
    if (++at_ == rows_.size() && !at_end_) {
      rest_.resume_after(rows_.back().first);
      fetch();
    }
  }

 private:
  // Small at first, for the many scans that stop early.
  static constexpr std::size_t kFirstRows = 16;
  static constexpr std::size_t kRowsMax = 2048;
  static constexpr std::size_t kBlockBytes = 256U << 10U;

  void fetch() {
    rows_.clear();
    at_ = 0;
    status_ = guarded(*owner_, name_, [&] { return read_block(); });
    if (!status_.ok()) {
      rows_.clear();
      at_end_ = true;
    }
  }

  Status read_block() {
    if (rest_.empty()) {
      return {};
    }
    WEIR_TRY_ASSIGN(const DatabaseOwner::Use core, owner_->use(name_, epoch_));
    const std::shared_ptr<FamilyHandle> family = core->family(name_);
    rocksdb::ReadOptions options;
    const rocksdb::Slice lower(rest_.from);
    const rocksdb::Slice upper(*rest_.to);
    options.fill_cache = block_rows_ == kFirstRows;  // a long scan would displace everything else
    options.iterate_lower_bound = &lower;
    options.iterate_upper_bound = &upper;
    const std::unique_ptr<rocksdb::Iterator> rows(core->db().NewIterator(options, family->get()));
    std::size_t bytes = 0;
    for (rest_.reverse ? rows->SeekToLast() : rows->Seek(lower);
         rows->Valid() && rows_.size() < block_rows_ && bytes < kBlockBytes;
         rest_.reverse ? rows->Prev() : rows->Next()) {
      rows_.emplace_back(rows->key().ToString(), rows->value().ToString());
      bytes += rows->key().size() + rows->value().size();
    }
    at_end_ = !rows->Valid();
    block_rows_ = std::min(block_rows_ * 4, kRowsMax);
    return to_status(rows->status(), "scan checkpoint " + name_);
  }

  std::shared_ptr<DatabaseOwner> owner_;
  std::string name_;
  std::uint64_t epoch_;
  KeyRange rest_;  // the stored keys from the current block on
  std::vector<std::pair<std::string, std::string>> rows_;
  std::size_t at_ = 0;
  std::size_t block_rows_ = kFirstRows;
  bool at_end_ = false;
  Status status_;
};

}  // namespace

RocksDbStore::RocksDbStore(std::shared_ptr<DatabaseOwner> owner, std::string name,
                           std::uint64_t epoch)
    : owner_(std::move(owner)), name_(std::move(name)), epoch_(epoch) {}

std::string RocksDbStore::doing(std::string_view what) const {
  return fmt::format("{} checkpoint {} in {}", what, name_, owner_->path());
}

std::string RocksDbStore::temporary_path() const {
  return join_path(owner_->path(),
                   fmt::format("{}{}", owner_->next_file(), FileSystemAdapter::kIngestSuffix));
}

std::optional<ScratchPlace> RocksDbStore::scratch_place() {
  if (owner_->is_read_only()) {
    return std::nullopt;
  }
  return ScratchPlace{&owner_->files(), temporary_path()};
}

Result<std::optional<StorePosition>> RocksDbStore::position() {
  return guarded(*owner_, doing("read"), [&]() -> Result<std::optional<StorePosition>> {
    WEIR_TRY_ASSIGN(const DatabaseOwner::Use core, owner_->use(name_, epoch_));
    return read_position(*core, name_);
  });
}

Result<std::optional<std::string>> RocksDbStore::get(ByteView key) {
  return guarded(*owner_, name_, [&]() -> Result<std::optional<std::string>> {
    WEIR_TRY_ASSIGN(const DatabaseOwner::Use core, owner_->use(name_, epoch_));
    std::string value;
    const rocksdb::Status read =
        core->db().Get(rocksdb::ReadOptions(), core->family(name_)->get(), stored_key(key), &value);
    if (read.IsNotFound()) {
      return std::optional<std::string>();
    }
    if (!read.ok()) {
      return to_error(read, doing("read"));
    }
    return std::optional(std::move(value));
  });
}

Result<std::vector<std::optional<std::string>>> RocksDbStore::get_many(
    const std::vector<ByteView>& keys) {
  using Values = std::vector<std::optional<std::string>>;
  return guarded(*owner_, name_, [&]() -> Result<Values> {
    WEIR_TRY_ASSIGN(const DatabaseOwner::Use core, owner_->use(name_, epoch_));
    std::vector<std::string> owned;
    owned.reserve(keys.size());
    std::transform(keys.begin(), keys.end(), std::back_inserter(owned), &stored_key);
    const std::vector<rocksdb::Slice> slices(owned.begin(), owned.end());
    std::vector<rocksdb::PinnableSlice> found(keys.size());
    std::vector<rocksdb::Status> statuses(keys.size());
    const std::shared_ptr<FamilyHandle> family = core->family(name_);
    core->db().MultiGet(rocksdb::ReadOptions(), family->get(), keys.size(), slices.data(),
                        found.data(), statuses.data());
    Values values(keys.size());
    for (std::size_t i = 0; i < keys.size(); ++i) {
      if (statuses[i].ok()) {
        values[i].emplace(found[i].data(), found[i].size());
      } else if (!statuses[i].IsNotFound()) {
        return to_error(statuses[i], doing("read"));
      }
    }
    return values;
  });
}

Result<std::unique_ptr<CheckpointIterator>> RocksDbStore::scan(ByteView from,
                                                               std::optional<ByteView> to) {
  return open_iterator({.from = std::string(from), .to = std::optional<std::string>(to)});
}

Result<std::unique_ptr<CheckpointIterator>> RocksDbStore::scan_reverse(ByteView from,
                                                                       std::optional<ByteView> to) {
  return open_iterator(
      {.from = std::string(from), .to = std::optional<std::string>(to), .reverse = true});
}

Result<std::unique_ptr<CheckpointIterator>> RocksDbStore::open_iterator(const KeyRange& range) {
  return guarded(*owner_, doing("scan"), [&]() -> Result<std::unique_ptr<CheckpointIterator>> {
    auto iterator = std::make_unique<RocksDbIterator>(owner_, name_, epoch_, range);
    WEIR_TRY(iterator->status());
    return std::unique_ptr<CheckpointIterator>(std::move(iterator));
  });
}

template <class Call>
Status RocksDbStore::writing(std::string_view what, Call call) {
  return guarded(*owner_, doing(what), [&]() -> Status {
    WEIR_TRY_ASSIGN(const DatabaseOwner::Use core, owner_->use_for_write(name_, epoch_));
    Status written = call(*core);
    if (!written.ok()) {
      owner_->write_failed();
    }
    return written;
  });
}

Status RocksDbStore::ingest(const std::function<bool(StoreChange&)>& next,
                            const StorePosition& position) {
  std::uint64_t bytes = 0;
  bool has_next = true;
  const auto next_counted = [&](StoreChange& change) {
    has_next = has_next && next(change);
    bytes += has_next ? change.key.size() + change.value.size() + kRowOverheadBytes : 0;
    return has_next;
  };
  Status ingested = writing("ingest into", [&](DatabaseCore& core) {
    return ingest_files(core, next_counted, position);
  });
  if (ingested.ok() || ingested.error().code() != Errc::kNoSpace) {
    return ingested;
  }
  for (StoreChange change; next_counted(change);) {
  }
  return with_space_advice(ingested.error(), owner_->files(), owner_->path(), bytes);
}

Status RocksDbStore::ingest_files(DatabaseCore& core, const std::function<bool(StoreChange&)>& next,
                                  const StorePosition& position) {
  std::vector<std::string> paths;
  Status built = build_files(core, next, position, paths);
  if (built.ok()) {
    rocksdb::IngestExternalFileOptions options;
    options.move_files = true;  // FileSystemAdapter::LinkFile() renames
    options.write_global_seqno = false;
    const std::shared_ptr<FamilyHandle> family = core.family(name_);
    // RocksDB keeps the inputs of a compaction that ends during an ingestion until the next one,
    // unless an outdated iterator is closed.
    const std::unique_ptr<rocksdb::Iterator> purge(core.db().NewIterator({}, family->get()));
    built = to_status(core.db().IngestExternalFile(family->get(), paths, options),
                      doing("ingest into"));
  }
  if (!built.ok()) {
    for (const std::string& path : paths) {
      owner_->files().remove_file(path).ignore("RocksDB may have it; the next open removes others");
    }
    return built;
  }
  owner_->wrote_position(name_, position);
  return {};
}

// A large checkpoint is cut into several files, so that it can be compacted in pieces.
Status RocksDbStore::build_files(DatabaseCore& core, const std::function<bool(StoreChange&)>& next,
                                 const StorePosition& position, std::vector<std::string>& paths) {
  const std::shared_ptr<FamilyHandle> family = core.family(name_);
  const DatabaseCore::Fit fit = core.fit_to_disk(*family);
  WEIR_TRY(
      to_status(core.compactions().await(core.db(), family->get(), fit.policy), doing("compact")));
  const std::string building = doing("build a file of");
  rocksdb::SstFileWriter writer(rocksdb::EnvOptions(), core.options(), family->get());
  WEIR_TRY(to_status(writer.Open(paths.emplace_back(temporary_path())), building));
  WEIR_TRY(to_status(writer.Put(slice(kPositionKey), encode_position(position)), building));
  std::string key;
  StoreChange change;
  const std::uint64_t file_bytes = std::max(fit.file_bytes, fit.policy.ingested_bytes_min);
  std::uint64_t finished_bytes = 0;
  while (next(change)) {
    if (writer.FileSize() > std::max(file_bytes, finished_bytes / 8)) {
      finished_bytes += writer.FileSize();
      WEIR_TRY(to_status(writer.Finish(), building));
      WEIR_TRY(to_status(writer.Open(paths.emplace_back(temporary_path())), building));
    }
    key.assign(1, kUserPrefix);
    key += change.key;
    const rocksdb::Status added =
        change.value.is_null() ? writer.Delete(key) : writer.Put(key, slice(change.value.view()));
    if (!added.ok()) {
      return to_error(added, building);
    }
  }
  return to_status(writer.Finish(), building);
}

Status RocksDbStore::write(const std::vector<StoreChange>& changes, const StorePosition& position) {
  return writing("write to",
                 [&](DatabaseCore& core) { return write_batch(core, changes, position); });
}

Status RocksDbStore::write_batch(DatabaseCore& core, const std::vector<StoreChange>& changes,
                                 const StorePosition& position) {
  const std::shared_ptr<FamilyHandle> family = core.family(name_);
  rocksdb::WriteBatch batch;
  WEIR_TRY(to_status(batch.Put(family->get(), slice(kPositionKey), encode_position(position)),
                     doing("write to")));
  for (const StoreChange& change : changes) {
    const std::string key = stored_key(change.key);
    const rocksdb::Status added = change.value.is_null()
                                      ? batch.Delete(family->get(), key)
                                      : batch.Put(family->get(), key, slice(change.value.view()));
    if (!added.ok()) {
      return to_error(added, doing("write to"));
    }
  }
  rocksdb::WriteOptions options;
  options.disableWAL = true;
  WEIR_TRY(to_status(core.db().Write(options, &batch), doing("write to")));
  owner_->wrote_position(name_, position);
  return {};
}

Status RocksDbStore::flush() {
  return writing("flush", [&](DatabaseCore& core) {
    core.fit_to_disk(*core.family(name_));
    return to_status(core.db().Flush(rocksdb::FlushOptions(), core.family(name_)->get()),
                     doing("flush"));
  });
}

Status RocksDbStore::clear() {
  return writing("clear", [&](DatabaseCore& core) -> Status {
    WEIR_TRY(core.replace_family(name_));
    owner_->forget_position(name_);
    return {};
  });
}

std::uint64_t RocksDbStore::estimated_keys() {
  const auto core = owner_->use(name_, epoch_);
  std::uint64_t keys = 0;
  if (core.ok()) {
    (**core).db().GetIntProperty((**core).family(name_)->get(),
                                 rocksdb::DB::Properties::kEstimateNumKeys, &keys);
  }
  return keys;
}

}  // namespace weir::state
