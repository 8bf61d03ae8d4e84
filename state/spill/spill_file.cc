#include "state/spill/spill_file.h"

#include "state/checkpoint/descriptor_share.h"

#include <weir/runtime/internal/error_text.h>
#include <weir/runtime/logger.h>
#include <weir/state/internal/disk_limit.h>
#include <weir/state/key_value_store.h>

#include <algorithm>
#include <atomic>
#include <cstring>
#include <span>
#include <utility>

namespace weir::state {
namespace {

// Followed by the key, the value, and padding to a multiple of kSpillUnit.
struct SpilledRow {
  std::uint32_t checksum = 0;  // of the sizes, the key and the value
  std::uint16_t key_size = 0;
  std::uint16_t value_size = 0;

  std::size_t size() const { return sizeof(SpilledRow) + key_size + value_size; }
};

// A place is the offset in these units plus one.
constexpr std::size_t kSpillUnit = 8;
constexpr std::uint64_t kSpillFileBytesMax = std::uint64_t{UINT32_MAX - 1} * kSpillUnit;
constexpr std::size_t kSpilledRowBytesMax = 2 * (sizeof(SpilledRow) + UINT16_MAX);
constexpr std::uint64_t kSpillFileBytesMin = 64U << 10U;
constexpr std::size_t kSpillBufferBytesMax = 64U << 10U;
// A put() sweeps this many times its own size, which bounds the file's growth during a sweep.
constexpr std::size_t kSweptPerByte = 128;
constexpr std::size_t kSweptBytesMin = 32U << 10U;
constexpr std::size_t kDiskCheckBytes = 1U << 20U;
constexpr std::uint64_t kSpareDiskBytes = std::uint64_t{8} << 30U;

std::size_t padded_to_spill_unit(std::size_t bytes) {
  return (bytes + kSpillUnit - 1) / kSpillUnit * kSpillUnit;
}

SpillIndex::Place spill_place(std::uint64_t offset) {
  return static_cast<SpillIndex::Place>((offset / kSpillUnit) + 1);
}

std::uint32_t spill_checksum(ByteView row) {
  return static_cast<std::uint32_t>(KeyValueStore::hash(row.substr(sizeof(SpilledRow::checksum))));
}

SpilledRow spilled_header(ByteView bytes) {
  SpilledRow header;
  if (bytes.size() >= sizeof(header)) {
    std::memcpy(&header, bytes.data(), sizeof(header));
  }
  return header;
}

// The file has no name, so it needs a descriptor for as long as it exists.
Result<std::shared_ptr<File>> create_spill_file(const ScratchPlace& place) {
  WEIR_TRY_ASSIGN(auto file, DescriptorShare::of_spill_files().try_open(*place.files, place.path,
                                                                        OpenMode::kCreateTruncate));
  if (file == nullptr) {
    return Error(
        Errc::kExhausted,
        "spill files have used their 1/16 of the limit on open files; raise it (ulimit -n)");
  }
  WEIR_TRY(place.files->remove_file(place.path));
  return file;
}

// A lack of descriptors affects many stores at once, and is reported for only one.
bool is_worth_a_warning(const Error& error) {
  static std::atomic<bool> has_lacked_descriptors{false};
  return error.code() != Errc::kExhausted || !has_lacked_descriptors.exchange(true);
}

}  // namespace

void SpillFile::set_bytes_max(std::size_t bytes) {
  buffer_max_ = std::min(kSpillBufferBytesMax, bytes / 16);
  index_.set_bytes_max(bytes - buffer_max_);
  if (read_.size() > buffer_max_) {
    std::string().swap(read_);
  }
}

// Returns fewer bytes at the end of the file or after an error. A row is either wholly in the
// buffer or wholly in the file.
ByteView SpillFile::read(std::uint64_t offset, std::size_t size) {
  if (const std::uint64_t buffered = head_ - buffer_.size(); offset >= buffered && offset < head_) {
    return ByteView(buffer_).substr(offset - buffered, size);
  }
  read_.resize(std::max(read_.size(), size));
  const Result<std::size_t> count = file_->read_at(offset, std::span(read_).first(size));
  return ByteView(read_).substr(0, count.ok() ? *count : 0);
}

NullableBytes SpillFile::get(ByteView key, std::uint64_t hash) {
  const SpillIndex::Place place = index_.find(tag_of(hash));
  if (place == SpillIndex::kNowhere) {
    return {};
  }
  const std::uint64_t offset = std::uint64_t{place - 1} * kSpillUnit;
  ByteView row = read(offset, static_cast<std::size_t>(row_bytes_ * 1.5) + sizeof(SpilledRow));
  const SpilledRow header = spilled_header(row);
  if (row.size() < header.size()) {
    row = read(offset, header.size());
  }
  row = row.substr(0, header.size());
  if (row.size() < header.size() || spill_checksum(row) != header.checksum ||
      row.substr(sizeof(header), header.key_size) != key) {
    return {};
  }
  return row.substr(sizeof(header) + header.key_size);
}

void SpillFile::put(ByteView key, std::uint64_t hash, NullableBytes value) {
  const std::size_t size = padded_to_spill_unit(sizeof(SpilledRow) + key.size() + value.size());
  const bool is_kept = !value.is_null() && key.size() <= UINT16_MAX && value.size() <= UINT16_MAX &&
                       head_ + size <= kSpillFileBytesMax && has_disk_space(size);
  Status done;
  if (is_kept) {
    done = append(key, tag_of(hash), value.view());
  } else {
    index_.erase(tag_of(hash));
  }
  if (done.ok()) {
    done = sweep(std::max(kSweptBytesMin, is_kept ? kSweptPerByte * size : 0));
  }
  if (!done.ok()) {
    if (!std::exchange(has_warned_, true) && is_worth_a_warning(done.error())) {
      WEIR_WARN("evicted rows are read from RocksDB, which is slower path={} error=\"{}\"",
                place_.path, weir::internal::plain_error_text(done.error()));
    }
    is_disk_usable_ = false;
    clear();
  }
}

Status SpillFile::append(ByteView key, std::uint32_t tag, ByteView value) {
  if (file_ == nullptr) {
    WEIR_TRY_ASSIGN(file_, create_spill_file(place_));
  }
  SpilledRow header{.key_size = static_cast<std::uint16_t>(key.size()),
                    .value_size = static_cast<std::uint16_t>(value.size())};
  const std::size_t size = padded_to_spill_unit(header.size());
  if (buffer_.size() + size > buffer_max_) {
    WEIR_TRY(flush());
  }
  const std::size_t start = buffer_.size();
  buffer_.resize(start + size);
  char* const row = buffer_.data() + start;
  key.copy(row + sizeof(header), key.size());
  value.copy(row + sizeof(header) + key.size(), value.size());
  std::memcpy(row, &header, sizeof(header));
  header.checksum = spill_checksum({row, header.size()});
  std::memcpy(row, &header, sizeof(header));

  const std::size_t indexed = index_.size();
  index_.put(tag, spill_place(head_));
  replaced_bytes_ += index_.size() > indexed ? 0 : size;
  head_ += size;
  ++rows_;
  row_bytes_ += (static_cast<double>(size) - row_bytes_) / (row_bytes_ == 0 ? 1 : 1024);
  return {};
}

// The sizes of outdated rows are unknown. Their number misses a few large rows that change often.
bool SpillFile::is_wasteful() const {
  const bool has_room = room_ == DiskRoom::kAmple && head_ < kSpillFileBytesMax / 2;
  const std::size_t outdated_part = has_room ? 2 : 16;
  return head_ > kSpillFileBytesMin && (index_.size() < rows_ - (rows_ / outdated_part) ||
                                        replaced_bytes_ > head_ / outdated_part);
}

Status SpillFile::sweep(std::size_t bytes) {
  if (swept_ == 0) {
    if (!is_wasteful()) {
      return {};
    }
    replaced_bytes_ = 0;
  }
  if (swept_ + bytes + kSpilledRowBytesMax > head_ - buffer_.size()) {
    WEIR_TRY(flush());
  }
  std::string rows;
  const auto load = [&](std::size_t size) -> Status {
    rows.resize(std::min<std::uint64_t>(size, head_ - swept_));
    WEIR_TRY_ASSIGN(const std::size_t count, file_->read_at(swept_, rows));
    rows.resize(count);
    return {};
  };
  WEIR_TRY(load(bytes));
  if (const std::size_t first = padded_to_spill_unit(spilled_header(rows).size()); first > bytes) {
    WEIR_TRY(load(first));
  }
  std::size_t kept = 0;
  std::size_t at = 0;
  while (at < rows.size()) {
    const SpilledRow header = spilled_header(ByteView(rows).substr(at));
    const std::size_t size = padded_to_spill_unit(header.size());
    if (at + size > rows.size()) {
      break;
    }
    const std::uint32_t tag =
        tag_of(KeyValueStore::hash(ByteView(rows).substr(at + sizeof(header), header.key_size)));
    if (index_.find(tag) == spill_place(swept_ + at)) {
      index_.put(tag, spill_place(kept_ + kept));
      std::memmove(rows.data() + kept, rows.data() + at, size);
      kept += size;
    } else {
      rows_ -= std::min<std::size_t>(rows_, 1);
    }
    at += size;
  }
  if (at == 0) {
    return Error(Errc::kIo, "the spill file cannot be read");
  }
  if (kept_ != swept_ || kept != at) {
    WEIR_TRY(file_->write_at(kept_, ByteView(rows).substr(0, kept)));
  }
  kept_ += kept;
  swept_ += at;
  if (swept_ < head_) {
    return {};
  }
  swept_ = 0;
  head_ = std::exchange(kept_, 0);
  return file_->truncate(head_);
}

// The log and the checkpoints need the disk more.
bool SpillFile::has_disk_space(std::size_t bytes) {
  if (bytes > unchecked_bytes_) {
    const Result<DiskSpace> space = DiskLimit::space(*place_.files, parent_path(place_.path));
    is_disk_usable_ = space.ok() && space->available_bytes >=
                                        std::min(space->capacity_bytes / 10, kSpareDiskBytes);
    room_ = judge_disk_room(space, head_, room_);
    unchecked_bytes_ = kDiskCheckBytes;
    if (!is_disk_usable_) {
      clear();
    }
  }
  unchecked_bytes_ -= bytes;
  return is_disk_usable_;
}

Status SpillFile::flush() {
  WEIR_TRY(buffer_.empty() ? Status() : file_->write_at(head_ - buffer_.size(), buffer_));
  buffer_.clear();
  if (buffer_.capacity() > 2 * buffer_max_) {
    buffer_.shrink_to_fit();
  }
  return {};
}

void SpillFile::clear() {
  index_.clear();
  file_.reset();
  std::string().swap(buffer_);
  std::string().swap(read_);
  head_ = 0;
  rows_ = 0;
  replaced_bytes_ = 0;
  kept_ = 0;
  swept_ = 0;
}

}  // namespace weir::state
