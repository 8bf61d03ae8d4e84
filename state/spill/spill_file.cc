#include "state/spill/spill_file.h"

#include <weir/runtime/logger.h>
#include <weir/state/key_value_store.h>

#include <algorithm>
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

// A place is the lap's parity in the highest bit, and the offset in these units plus one.
constexpr std::size_t kSpillUnit = 16;
constexpr SpillIndex::Place kOddLap = 1U << 31U;
constexpr std::uint64_t kSpillFileBytesMax = std::uint64_t{kOddLap - 2} * kSpillUnit;
constexpr std::uint64_t kSpillFileBytesMin = 64U << 10U;
constexpr std::size_t kSpillBufferBytesMax = 64U << 10U;
constexpr std::size_t kDiskCheckBytes = 1U << 20U;
constexpr std::uint64_t kSpareDiskBytes = std::uint64_t{8} << 30U;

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
  const std::uint64_t offset = std::uint64_t{(place & ~kOddLap) - 1} * kSpillUnit;
  if (((place & kOddLap) != 0) != is_odd_lap_ && offset < head_) {
    return {};  // overwritten in this lap
  }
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
  SpilledRow header{.key_size = static_cast<std::uint16_t>(key.size()),
                    .value_size = static_cast<std::uint16_t>(value.size())};
  const std::size_t size = (header.size() + kSpillUnit - 1) / kSpillUnit * kSpillUnit;
  if (value.is_null() || key.size() > UINT16_MAX || value.size() > UINT16_MAX ||
      !has_disk_space(size)) {
    index_.erase(tag_of(hash));
    return;
  }
  if (const Status made = make_room(size); !made.ok()) {
    if (!std::exchange(has_warned_, true)) {
      WEIR_WARN("evicted rows are read from RocksDB, which is slower path={} error=\"{}\"",
                place_.path, made.error().to_string());
    }
    is_disk_usable_ = false;
    clear();
    return;
  }
  const std::size_t start = buffer_.size();
  buffer_.resize(start + size);
  char* const row = buffer_.data() + start;
  key.copy(row + sizeof(header), key.size());
  value.view().copy(row + sizeof(header) + key.size(), value.size());
  std::memcpy(row, &header, sizeof(header));
  header.checksum = spill_checksum({row, header.size()});
  std::memcpy(row, &header, sizeof(header));

  const auto unit = static_cast<SpillIndex::Place>(head_ / kSpillUnit);
  index_.put(tag_of(hash), (unit + 1) | (is_odd_lap_ ? kOddLap : 0));
  head_ += size;
  end_ = std::max(end_, head_);
  row_bytes_ += (static_cast<double>(size) - row_bytes_) / (row_bytes_ == 0 ? 1 : 1024);
}

// The log and the checkpoints need the disk more.
bool SpillFile::has_disk_space(std::size_t bytes) {
  if (bytes > unchecked_bytes_) {
    const Result<DiskSpace> space = place_.files->disk_space(parent_path(place_.path));
    is_disk_usable_ = space.ok() && space->available_bytes >=
                                        std::min(space->capacity_bytes / 10, kSpareDiskBytes);
    unchecked_bytes_ = kDiskCheckBytes;
    if (!is_disk_usable_) {
      clear();
    }
  }
  unchecked_bytes_ -= bytes;
  return is_disk_usable_;
}

Status SpillFile::make_room(std::size_t bytes) {
  if (file_ == nullptr) {
    WEIR_TRY_ASSIGN(file_, place_.files->open(place_.path, OpenMode::kCreateTruncate));
    WEIR_TRY(place_.files->remove_file(place_.path));
  }
  const auto wanted = static_cast<std::uint64_t>(3 * row_bytes_) * index_.size();
  const bool wraps =
      head_ + bytes > std::max(end_, std::clamp(wanted, kSpillFileBytesMin, kSpillFileBytesMax));
  if (wraps || buffer_.size() + bytes > buffer_max_) {
    WEIR_TRY(flush());
  }
  if (wraps) {
    is_odd_lap_ = !is_odd_lap_;
    index_.erase_if(
        [&](SpillIndex::Place place) { return ((place & kOddLap) != 0) == is_odd_lap_; });
    head_ = 0;
  }
  return {};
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
  end_ = 0;
}

}  // namespace weir::state
