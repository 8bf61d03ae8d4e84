#include "log/storage/partition/batch_reader.h"

#include "log/storage/segment/batch_validator.h"

#include <fmt/format.h>

#include <algorithm>

namespace weir::log {
namespace {

class Reading {
 public:
  Reading(File& file, const ReadRange& range)
      : file_(file), range_(range), scanner_(file, range.position, range.end_position) {
    out_.end_position = range.position;
    expected_ = range.from;
  }

  Result<ReadBatches> run() {
    WEIR_TRY(fill(std::max(range_.bytes_max, kBatchHeaderBytes)));
    while (true) {
      Result<bool> more = next();
      if (more.ok() && *more) {
        continue;
      }
      // Damage is reported by the read that starts at it.
      if (!more.ok() && out_.batches.empty()) {
        return std::move(more).error();
      }
      return std::move(out_);
    }
  }

 private:
  Status fill(std::size_t wish) {
    const std::uint64_t left = range_.end_position - range_.position;
    const auto size = static_cast<std::size_t>(std::min<std::uint64_t>(wish, left));
    buffer_ = SharedBytes::allocate(std::max<std::size_t>(size, 1));
    WEIR_TRY_ASSIGN(const std::size_t got, file_.read_at(range_.position, {buffer_.data(), size}));
    buffer_.resize(got);
    return Status();
  }

  // Takes the batch at `at_`; false when there is none to take.
  Result<bool> next() {
    const std::uint64_t position = range_.position + at_;
    if (position >= range_.end_position || buffer_.size() - at_ < kBatchHeaderBytes) {
      if (position < range_.end_position && at_ == 0) {
        return corrupt(position, "the file ends inside a header");
      }
      return false;
    }
    Result<BatchHeader> read =
        parse_stored_header(buffer_.view().substr(at_), range_.end_position - position);
    if (!read.ok()) {
      // Only the scanner can tell an old message format from a damaged magic byte.
      scanner_.seek(position);
      if (const auto scanned = scanner_.peek(); !scanned.ok()) {
        read = scanned.error();
      }
      return read.error().code() == Errc::kUnsupported
                 ? Error(Errc::kUnsupported, fmt::format("{} at position {}: {}", file_.path(),
                                                         position, read.error().message()))
                 : corrupt(position, read.error().message());
    }
    const BatchHeader header = *std::move(read);
    WEIR_TRY(validate(header, position));
    if (header.base_offset >= range_.limit) {
      return false;
    }
    const std::size_t size = header.size_bytes();
    if (buffer_.size() - at_ < size) {
      if (!out_.batches.empty() || at_ > 0) {
        return false;  // straddles the end of the buffer: the next read starts with it
      }
      WEIR_TRY(fill(size));
      return buffer_.size() < size ? Result<bool>(corrupt(position, "the file ends inside a batch"))
                                   : Result<bool>(true);
    }
    if (header.last_offset() >= range_.from) {
      out_.batches.push_back({{buffer_, buffer_.view().substr(at_, size)}, header, false});
    }
    at_ += size;
    out_.end_position = range_.position + at_;
    expected_ = std::max(expected_, header.next_offset());
    return true;
  }

  Status validate(const BatchHeader& header, std::uint64_t position) {
    // The first batch may start before the offset that was asked for.
    const Offset expected = out_.batches.empty()
                                ? std::max(range_.base_min, std::min(expected_, header.base_offset))
                                : expected_;
    scanner_.seek(position);
    WEIR_TRY_ASSIGN(const std::optional<BatchFault> fault,
                    validate_batch(scanner_, header, {expected, range_.offset_end, range_.limit},
                                   BatchCheck::kHeader));
    return fault ? Status(corrupt(position, fault->what)) : Status();
  }

  Error corrupt(std::uint64_t position, std::string_view what) const {
    return Error(Errc::kCorrupt,
                 fmt::format("{} is damaged at position {}, offset {}: {}", file_.path(), position,
                             std::max(expected_, range_.from).value(), what));
  }

  File& file_;
  const ReadRange& range_;
  BatchScanner scanner_;  // reads only when the validator has to look ahead
  SharedBytes buffer_;
  std::size_t at_ = 0;
  Offset expected_;
  ReadBatches out_;
};

}  // namespace

Result<ReadBatches> read_batches(File& file, const ReadRange& range) {
  return Reading(file, range).run();
}

}  // namespace weir::log
