#include "apps/lib/main/spool.h"

#include "apps/cli/sorted_rows.h"

#include <algorithm>
#include <cstring>
#include <utility>

namespace weir::main_program {
namespace {

constexpr std::size_t kSpoolChunkBytes = 64U << 10U;
constexpr std::uint32_t kNullSize = UINT32_MAX;

// Followed by SpooledExtras if it has them, and by the key, the headers and the value.
struct SpooledHead {
  Timestamp timestamp = 0;
  Timestamp event_time = 0;
  std::uint32_t value_size = 0;
  std::uint32_t nanos : 31 = 0;  // of the event time
  bool has_extras : 1 = false;
};
struct SpooledExtras {
  std::uint32_t key_size = kNullSize;
  std::uint32_t headers_size = 0;
  std::uint32_t header_count = 0;
};

std::uint32_t spooled_size(const NullableBytes& field) {
  return field.is_null() ? kNullSize : static_cast<std::uint32_t>(field.size());
}

NullableBytes take_spooled(const char*& at, std::uint32_t size) {
  return size == kNullSize ? NullableBytes()
                           : NullableBytes(ByteView(std::exchange(at, at + size), size));
}

}  // namespace

Status Spool::append(const RecordRef& record, internal::ExactTime event_time) {
  const ByteView headers = record.headers.encoded();
  const SpooledHead head{record.timestamp, event_time.timestamp, spooled_size(record.value),
                         static_cast<std::uint32_t>(event_time.nanos) & unsigned{INT32_MAX},
                         !record.key.is_null() || !headers.empty()};
  const std::size_t size =
      sizeof(head) + record.value.size() +
      (head.has_extras ? sizeof(SpooledExtras) + record.key.size() + headers.size() : 0);
  if (tail_bytes_ + size > tail_.size()) {
    WEIR_TRY(tail_bytes_ + size > kSpoolChunkBytes ? seal() : Status());
    tail_.resize(std::max(size, std::min(2 * (tail_bytes_ + size), kSpoolChunkBytes)));
  }
  char* at = &tail_[std::exchange(tail_bytes_, tail_bytes_ + size)];
  std::memcpy(at, &head, sizeof(head));
  at += sizeof(head);
  if (head.has_extras) {
    const SpooledExtras extras{spooled_size(record.key), static_cast<std::uint32_t>(headers.size()),
                               record.headers.count()};
    std::memcpy(std::exchange(at, at + sizeof(extras)), &extras, sizeof(extras));
    at += record.key.view_or_empty().copy(at, record.key.size());
    at += headers.copy(at, headers.size());
  }
  record.value.view_or_empty().copy(at, record.value.size());
  ++end_;
  return {};
}

Status Spool::seal() {
  if (tail_bytes_ == 0) {
    return {};
  }
  const ByteView bytes(tail_.data(), tail_bytes_);
  Chunk chunk{sealed_end_, end_, bytes.size()};
  if (space_->memory_bytes + bytes.size() <= cli::sort_buffer_bytes()) {
    chunk.bytes = std::make_shared<const std::string>(bytes);
    space_->memory_bytes += bytes.size();
  } else {
    if (space_->file == nullptr) {
      WEIR_TRY_ASSIGN(space_->file, cli::open_unlinked_file());
    }
    chunk.position = space_->file_chunks == 0 ? 0 : space_->file_end;
    if (Status written = space_->file->write_at(chunk.position, bytes); !written.ok()) {
      return std::move(written).error().with_context("keep records under TMPDIR");
    }
    space_->file_end = chunk.position + bytes.size();
    ++space_->file_chunks;
  }
  chunks_.push_back(std::move(chunk));
  sealed_end_ = end_;
  tail_bytes_ = 0;
  return {};
}

Result<std::shared_ptr<const std::string>> Spool::load(const Chunk& chunk) const {
  if (chunk.bytes != nullptr) {
    return chunk.bytes;
  }
  auto bytes = std::make_shared<std::string>(chunk.size, '\0');
  WEIR_TRY(cli::read_temporary(*space_->file, chunk.position, *bytes));
  return std::shared_ptr<const std::string>(std::move(bytes));
}

Result<std::size_t> Spool::read(Offset from, RecordBlock& block,
                                std::vector<internal::ExactTime>* event_times) {
  WEIR_TRY(from.value() >= sealed_end_ ? seal() : Status());
  const Chunk& chunk = *std::ranges::upper_bound(chunks_, from.value(), {}, &Chunk::end);
  WEIR_TRY_ASSIGN(std::shared_ptr<const std::string> bytes, load(chunk));
  block.records.reserve(static_cast<std::size_t>(chunk.end - from.value()));
  const char* at = bytes->data();
  for (std::int64_t offset = chunk.first; offset < chunk.end; ++offset) {
    SpooledHead head{};
    std::memcpy(&head, std::exchange(at, at + sizeof(head)), sizeof(head));
    SpooledExtras extras;
    if (head.has_extras) {
      std::memcpy(&extras, std::exchange(at, at + sizeof(extras)), sizeof(extras));
    }
    const NullableBytes key = take_spooled(at, extras.key_size);
    const HeadersView headers(take_spooled(at, extras.headers_size).view(), extras.header_count);
    const NullableBytes value = take_spooled(at, head.value_size);
    if (offset >= from.value()) {
      block.records.emplace_back() = {key, value, Offset(offset), head.timestamp, headers};
      if (event_times != nullptr) {
        event_times->push_back({head.event_time, static_cast<std::int32_t>(head.nanos)});
      }
    }
  }
  block.next_offset = Offset(chunk.end);
  block.owner = std::move(bytes);
  return chunk.size;
}

void Spool::drop_before(Offset offset) {
  for (; !chunks_.empty() && chunks_.front().end <= offset.value(); chunks_.pop_front()) {
    if (chunks_.front().bytes == nullptr) {
      --space_->file_chunks;
    } else {
      space_->memory_bytes -= chunks_.front().size;
    }
  }
}

}  // namespace weir::main_program
