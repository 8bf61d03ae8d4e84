#include "log/format/record/segment_names.h"
#include "log/storage/segment/segment.h"

#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

// The part of Segment that knows which transactions were aborted.

namespace weir::log {

void Segment::set_aborted(AbortedTransactions entries, std::size_t written) {
  const MutexLock lock(mutex_);
  aborted_digest_ = AbortedDigest::of(entries);
  aborted_written_ = written;
  aborted_ = std::move(entries);
}

void Segment::add_aborted(const AbortedTransaction& aborted) {
  {
    const MutexLock lock(mutex_);
    WEIR_ASSERT(aborted_.has_value());
    aborted_->push_back(aborted);
    aborted_digest_.add(aborted);
  }
  if (Status written = write_aborted(false); !written.ok()) {
    WEIR_WARN("transaction index not written, the next flush writes it file={} error=\"{}\"",
              path(kTransactionIndexSuffix), written.error().message());
  }
}

Status Segment::write_aborted(bool durable) {
  std::size_t from = 0;
  {
    const MutexLock lock(mutex_);
    // The file of a sealed segment is not checked, because compaction may be replacing it.
    if (aborted_digest_.count == 0 || (sealed_ && aborted_written_ == aborted_digest_.count)) {
      return Status();
    }
    from = aborted_written_;
  }
  const OpenMode mode = from == 0 ? OpenMode::kCreateTruncate : OpenMode::kCreateOrOpen;
  WEIR_TRY_ASSIGN(const std::shared_ptr<File> file,
                  files_.open(path(kTransactionIndexSuffix), mode));
  WEIR_TRY_ASSIGN(const std::uint64_t size, file->size());
  from = std::min<std::size_t>(from, size / AbortedTransaction::kBytes);
  std::string bytes;
  std::size_t count = 0;
  {
    const MutexLock lock(mutex_);
    WEIR_ASSERT(aborted_.has_value());
    count = aborted_->size();
    from = std::min(from, count);
    aborted_written_ = from;
    bytes = encode_transaction_index(
        {aborted_->begin() + static_cast<std::ptrdiff_t>(from), aborted_->end()});
  }
  if (!bytes.empty()) {
    WEIR_TRY(file->write_at(from * AbortedTransaction::kBytes, bytes));
  }
  if (durable) {
    WEIR_TRY(file->sync());
  }
  const MutexLock lock(mutex_);
  aborted_written_ = std::max(aborted_written_, count);
  return Status();
}

void Segment::forget_aborted() {
  const MutexLock lock(mutex_);
  WEIR_ASSERT(!writable_);
  aborted_.reset();
}

bool Segment::has_aborted() const {
  const MutexLock lock(mutex_);
  return aborted_digest_.count > 0;
}

AbortedDigest Segment::aborted_digest() const {
  const MutexLock lock(mutex_);
  return aborted_digest_;
}

bool Segment::trusts_aborted() const {
  const MutexLock lock(mutex_);
  return trusts_aborted_;
}

void Segment::distrust_aborted() {
  const MutexLock lock(mutex_);
  trusts_aborted_ = false;
}

// A segment without aborted transactions has no file.
Result<AbortedTransactions> Segment::read_aborted() {
  Result<std::string> file = read_file(files_, path(kTransactionIndexSuffix));
  if (is_retired()) {
    return replaced();  // the file may be another's
  }
  if (!file.ok()) {
    if (file.error().code() != Errc::kNotFound) {
      return std::move(file).error();
    }
    WEIR_TRY(files_.info(path(kLogSuffix)).status());  // unless both are gone
    return AbortedTransactions();
  }
  Offset end;
  {
    const MutexLock lock(mutex_);
    end = sealed_ ? next_offset_ : kOffsetMax;
  }
  Result<AbortedTransactions> entries = parse_transaction_index(*file, base_, end);
  if (!entries.ok()) {
    return std::move(entries).error().with_context(path(kTransactionIndexSuffix));
  }
  return entries;
}

Result<AbortedTransactions> Segment::aborted_transactions() {
  {
    const MutexLock lock(mutex_);
    if (aborted_) {
      return *aborted_;
    }
    if (writable_ && aborted_digest_.count == 0) {
      return AbortedTransactions();
    }
  }
  Result<AbortedTransactions> entries = read_aborted();
  if (!writable_ || (!entries.ok() && entries.error().code() != Errc::kCorrupt)) {
    return entries;
  }
  const bool is_intact = entries.ok() && AbortedDigest::of(*entries) == aborted_digest();
  bool was_trusted = false;
  {
    const MutexLock lock(mutex_);
    if (is_intact) {
      aborted_ = *entries;
      return entries;
    }
    was_trusted = std::exchange(trusts_aborted_, false);
  }
  const std::string message =
      fmt::format("{} was deleted or changed while in use; restart this process to rebuild it",
                  path(kTransactionIndexSuffix));
  if (was_trusted) {
    WEIR_WARN("reads use transaction markers instead of the index error=\"{}\"", message);
  }
  return Error(Errc::kCorrupt, message);
}

Result<bool> Segment::collect_aborted(Offset from, Offset to, AbortedTransactions& out) {
  {
    const MutexLock lock(mutex_);
    if (aborted_) {
      return weir::log::collect_aborted(*aborted_, from, to, out);
    }
  }
  const Result<AbortedTransactions> entries = aborted_transactions();
  if (!entries.ok()) {
    return entries.error().code() == Errc::kCorrupt ? Result<bool>(false) : entries.error();
  }
  return weir::log::collect_aborted(*entries, from, to, out);
}

}  // namespace weir::log
