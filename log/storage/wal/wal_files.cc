#include "log/storage/wal/wal_files.h"

#include <weir/runtime/assert.h>

#include <fmt/format.h>

#include <algorithm>
#include <cstring>
#include <new>
#include <utility>

namespace weir::log {

char* WalBuffer::reserve(std::size_t bytes) {
  if (bytes > capacity_) {
    memory_.reset(static_cast<char*>(::operator new(bytes, std::align_val_t(kWalBlockBytes))));
    capacity_ = bytes;
  }
  return memory_.get();
}

void WalBuffer::Free::operator()(char* memory) const {
  ::operator delete(memory, std::align_val_t(kWalBlockBytes));
}

Result<WalFiles::Slot> WalFiles::open_slot(const std::string& path) {
  Slot slot;
  slot.path = path;
  WEIR_TRY_ASSIGN(slot.file, files_.open(path, OpenMode::kReadWriteDurable));
  WEIR_TRY_ASSIGN(slot.bytes, slot.file->size());
  slot.bytes = slot.bytes / kWalBlockBytes * kWalBlockBytes;
  return slot;
}

Status WalFiles::adopt(const WalContents& contents) {
  WEIR_ASSERT(count() == 0);
  generation_ = contents.generation;
  wal_id_ = contents.wal_id;
  if (const std::string left = WalFileMaking::unfinished_path(folder_); path_exists(files_, left)) {
    WEIR_TRY(files_.remove_file(left));
  }
  // A process that was killed may have left files whose names or sizes are not durable, and a frame
  // that was read without being so.
  if (!contents.files.empty() || !contents.spare.empty()) {
    WEIR_TRY(files_.sync_directory(folder_));
  }
  for (const WalFile& spare : contents.spare) {
    WEIR_TRY_ASSIGN(Slot slot, open_slot(spare.path));
    WEIR_TRY(slot.file->sync());
    if (spare.header.generation == generation_ && generation_ > 0) {
      WEIR_TRY(forget(slot));
    }
    free_.push_back(std::move(slot));
  }
  for (const WalFile& file : contents.files) {
    WEIR_TRY_ASSIGN(Slot slot, open_slot(file.path));
    slot.first_sequence = file.header.first_sequence;
    if (!full_.empty()) {
      full_.back().end_sequence = slot.first_sequence;
    }
    full_.push_back(std::move(slot));
  }
  next_name_ = static_cast<int>(free_.size() + full_.size());
  if (!full_.empty()) {
    active_ = std::make_unique<Slot>(std::move(full_.back()));
    full_.pop_back();
    position_ = contents.end_position;
    WEIR_TRY(active_->file->sync());
  }
  return Status();
}

Status WalFiles::begin(const WalContents& contents, std::uint64_t wal_id) {
  WEIR_TRY(adopt(contents));
  for (Slot& slot : full_) {
    free_.push_back(std::move(slot));
  }
  full_.clear();
  if (active_ != nullptr) {
    free_.push_back(std::move(*active_));
    active_.reset();
  }
  generation_ = contents.generation + 1;
  wal_id_ = wal_id;
  // Of former generations: from now on a header that is neither sound nor zeros has decayed. What a
  // power cut left of a file that was being made may be too short for one.
  const auto holds_header = [](const Slot& slot) { return slot.bytes >= kWalBlockBytes; };
  for (const Slot& slot : free_) {
    if (holds_header(slot)) {
      WEIR_TRY(forget(slot));
    }
  }
  // One file to write, and one to continue in while the first is flushed.
  while (free_.size() < 2 || std::ranges::none_of(free_, holds_header)) {
    start_making();
    making_->wait(false);
    WEIR_TRY(take_made());
  }
  return begin_file(*take_free(0), WalFileHeader{});
}

std::uint64_t WalFiles::total_bytes() const {
  std::uint64_t total = active_ != nullptr ? active_->bytes : 0;
  for (const Slot& slot : full_) {
    total += slot.bytes;
  }
  for (const Slot& slot : free_) {
    total += slot.bytes;
  }
  return total;
}

bool WalFiles::start_making() {
  WEIR_ASSERT(making_ == nullptr);
  std::uint64_t largest = active_ != nullptr ? active_->bytes : 0;
  for (const Slot& slot : free_) {
    largest = std::max(largest, slot.bytes);
  }
  for (const Slot& slot : full_) {
    largest = std::max(largest, slot.bytes);
  }
  const std::uint64_t size =
      std::clamp<std::uint64_t>(count() < 2 ? options_.file_bytes_min : largest * 2,
                                options_.file_bytes_min, options_.file_bytes_max);
  if (total_bytes() + size > options_.total_bytes_max && count() >= 2) {
    return false;
  }
  std::string path;
  do {
    path = join_path(folder_, fmt::format("{:03}{}", next_name_++, kWalSuffix));
  } while (path_exists(files_, path));
  making_ = WalFileMaking::start(files_, folder_, path, size);
  return true;
}

Status WalFiles::take_made() {
  WEIR_ASSERT(making_ != nullptr);
  const std::shared_ptr<WalFileMaking> made = std::exchange(making_, nullptr);
  WEIR_TRY(made->status());
  WEIR_TRY_ASSIGN(Slot slot, open_slot(made->path()));
  free_.push_back(std::move(slot));
  return Status();
}

void WalFiles::stop() {
  if (making_ != nullptr) {
    making_->wait(true);
  }
}

std::optional<WalFiles::Slot> WalFiles::take_free(std::size_t bytes) {
  const auto found = std::find_if(free_.begin(), free_.end(), [bytes](const Slot& slot) {
    return slot.bytes >= bytes + kWalBlockBytes;
  });
  if (found == free_.end()) {
    return std::nullopt;
  }
  std::optional<Slot> slot = std::move(*found);
  free_.erase(found);
  return slot;
}

Status WalFiles::begin_file(Slot slot, WalFileHeader header) {
  WEIR_ASSERT(slot.bytes >= kWalBlockBytes);
  header.generation = generation_;
  header.wal_id = wal_id_;
  header.file_bytes = slot.bytes;
  WalBuffer block;
  write_wal_file_header(block.reserve(kWalBlockBytes), header);
  WEIR_TRY(slot.file->write_at(0, {block.data(), kWalBlockBytes}));
  slot.first_sequence = header.first_sequence;
  if (active_ != nullptr) {
    active_->end_sequence = header.first_sequence;
    full_.push_back(std::move(*active_));
  }
  active_ = std::make_unique<Slot>(std::move(slot));
  position_ = kWalBlockBytes;
  return Status();
}

Result<WalFiles::Place> WalFiles::place(std::size_t bytes, const WalFileHeader& next) {
  WEIR_ASSERT(bytes % kWalBlockBytes == 0);
  while (active_ == nullptr || position_ + bytes > active_->bytes) {
    if (std::optional<Slot> slot = take_free(bytes)) {
      WEIR_TRY(begin_file(*std::move(slot), next));
      break;
    }
    if (making_ == nullptr && !start_making()) {
      return Place{};
    }
    if (!making_->is_done()) {
      return Place{nullptr, 0, making_};
    }
    WEIR_TRY(take_made());
  }
  if (free_.empty() && making_ == nullptr && position_ > active_->bytes / 2) {
    start_making();
  }
  WEIR_ASSERT(position_ + bytes <= active_->bytes);
  return Place{active_->file, position_, nullptr};
}

// Oldest first: when only a later one of several free files is used again or removed, a reader must
// not take its frames for lost.
Status WalFiles::forget(const Slot& slot) {
  WalBuffer block;
  std::memset(block.reserve(kWalBlockBytes), 0, kWalBlockBytes);
  return slot.file->write_at(0, {block.data(), kWalBlockBytes});
}

Status WalFiles::trim(std::uint64_t sequence) {
  while (!full_.empty() && full_.front().end_sequence <= sequence) {
    WEIR_TRY(forget(full_.front()));
    free_.push_back(std::move(full_.front()));
    full_.pop_front();
  }
  std::uint64_t largest = active_ != nullptr ? active_->bytes : 0;
  for (const Slot& slot : free_) {
    largest = std::max(largest, slot.bytes);
  }
  // Two stay in any case; beyond them the small ones have done their duty. A file that is too small
  // for a frame (the options have changed) never goes on.
  bool removed = false;
  for (auto slot = free_.begin(); slot != free_.end();) {
    const bool is_extra = count() > 2 && slot->bytes * 2 <= largest;
    if (!is_extra && slot->bytes >= options_.file_bytes_min) {
      ++slot;
      continue;
    }
    WEIR_TRY(files_.remove_file(slot->path));
    slot = free_.erase(slot);
    removed = true;
  }
  return removed ? files_.sync_directory(folder_) : Status();
}

}  // namespace weir::log
