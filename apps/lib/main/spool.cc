#include "apps/lib/main/spool.h"

#include "apps/lib/cli/sorted_rows.h"

#include <weir/runtime/varint.h>

#include <algorithm>
#include <utility>

namespace weir::main_program {
namespace {

constexpr std::size_t kSpoolChunkBytes = 64U << 10U;
constexpr std::size_t kSpooledHeadBytesMax = 70;  // seven varints

// A record consists of varints and fields: the two times, the nanoseconds of the event time, the
// key, the count of headers, these headers if there are any, and the value.

char* put_distance(char* at, Timestamp from, Timestamp to) {
  return write_varlong(at, static_cast<std::int64_t>(static_cast<std::uint64_t>(to) -
                                                     static_cast<std::uint64_t>(from)));
}

// The size plus one, or 0 for null, and then the bytes.
char* put_spooled(char* at, const NullableBytes& field) {
  at = write_uvarint(at, field.is_null() ? 0 : field.size() + 1);
  return at + field.view_or_empty().copy(at, field.size());
}

class SpooledFields {
 public:
  explicit SpooledFields(const char* at) : at_(at) {}

  [[gnu::always_inline]] std::uint64_t number() {
    std::uint64_t number = static_cast<unsigned char>(*at_++);
    // The highest bit of each byte is replaced by the lowest bit of the next.
    for (unsigned shift = 7; static_cast<signed char>(at_[-1]) < 0; shift += 7) {
      number += (std::uint64_t{static_cast<unsigned char>(*at_++)} - 1) << shift;
    }
    return number;
  }
  [[gnu::always_inline]] Timestamp time_after(Timestamp before) {
    return static_cast<Timestamp>(static_cast<std::uint64_t>(before) +
                                  static_cast<std::uint64_t>(unzigzag64(number())));
  }
  [[gnu::always_inline]] NullableBytes field() {
    const std::uint64_t size = number();
    return size == 0 ? NullableBytes()
                     : NullableBytes(ByteView(std::exchange(at_, at_ + size - 1), size - 1));
  }

 private:
  const char* at_;
};

}  // namespace

Status Spool::append(const RecordRef& record, internal::ExactTime event_time) {
  const ByteView headers = record.headers.encoded();
  const std::size_t size =
      kSpooledHeadBytesMax + record.key.size() + headers.size() + record.value.size();
  if (tail_bytes_ + size > tail_.size()) {
    WEIR_TRY(tail_bytes_ + size > kSpoolChunkBytes ? seal() : Status());
    tail_.resize(std::max(size, std::min(2 * (tail_bytes_ + size), kSpoolChunkBytes)));
  }
  char* at = put_distance(tail_.data() + tail_bytes_, times_.timestamp, record.timestamp);
  at = put_distance(at, times_.event_time, event_time.timestamp);
  at = write_uvarint(at, static_cast<std::uint32_t>(event_time.nanos));
  at = write_uvarint(put_spooled(at, record.key), record.headers.count());
  if (record.headers.count() > 0) {
    at = put_spooled(at, headers);
  }
  tail_bytes_ = static_cast<std::size_t>(put_spooled(at, record.value) - tail_.data());
  has_ordered_timestamps_ =
      has_ordered_timestamps_ && (end_ == 0 || record.timestamp >= times_.timestamp);
  times_ = {record.timestamp, event_time.timestamp};
  ++end_;
  return {};
}

Status Spool::seal() {
  if (tail_bytes_ == 0) {
    return {};
  }
  const ByteView bytes(tail_.data(), tail_bytes_);
  Chunk chunk{sealed_end_, end_, bytes.size(), sealed_times_};
  if (space_->memory_bytes + bytes.size() <= cli::sort_buffer_bytes()) {
    std::shared_ptr<char[]> copy(new char[bytes.size()]);
    bytes.copy(copy.get(), bytes.size());
    chunk.bytes = std::move(copy);
    space_->memory_bytes += bytes.size();
  } else {
    if (space_->file == nullptr) {
      WEIR_TRY_ASSIGN(space_->file, cli::open_unlinked_file());
    }
    chunk.position = space_->extents.take(bytes.size());
    if (Status written = space_->file->write_at(chunk.position, bytes); !written.ok()) {
      space_->extents.release(chunk.position, bytes.size());
      return std::move(written).error().with_context("keep records under TMPDIR");
    }
  }
  chunks_.push_back(std::move(chunk));
  sealed_end_ = end_;
  sealed_times_ = times_;
  tail_bytes_ = 0;
  return {};
}

Result<std::shared_ptr<const char[]>> Spool::load(const Chunk& chunk) const {
  if (chunk.bytes != nullptr) {
    return chunk.bytes;
  }
  std::shared_ptr<char[]> bytes(new char[chunk.size]);
  WEIR_TRY(cli::read_temporary(*space_->file, chunk.position, {bytes.get(), chunk.size}));
  return std::shared_ptr<const char[]>(std::move(bytes));
}

Result<std::size_t> Spool::read(Offset from, RecordBlock& block,
                                std::vector<internal::ExactTime>* event_times) {
  WEIR_TRY(from.value() >= sealed_end_ ? seal() : Status());
  const Chunk& chunk = *std::ranges::upper_bound(chunks_, from.value(), {}, &Chunk::end);
  WEIR_TRY_ASSIGN(std::shared_ptr<const char[]> bytes, load(chunk));
  block.records.reserve(static_cast<std::size_t>(chunk.end - from.value()));
  SpooledFields fields(bytes.get());
  Times times = chunk.before;
  for (std::int64_t offset = chunk.first; offset < chunk.end; ++offset) {
    times.timestamp = fields.time_after(times.timestamp);
    times.event_time = fields.time_after(times.event_time);
    const auto nanos = static_cast<std::int32_t>(fields.number());
    const NullableBytes key = fields.field();
    const auto header_count = static_cast<std::uint32_t>(fields.number());
    const HeadersView headers =
        header_count == 0 ? HeadersView() : HeadersView(fields.field().view(), header_count);
    const NullableBytes value = fields.field();
    if (offset >= from.value()) {
      block.records.emplace_back() = {key, value, Offset(offset), times.timestamp, headers};
      if (event_times != nullptr) {
        event_times->push_back({times.event_time, nanos});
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
      space_->extents.release(chunks_.front().position, chunks_.front().size);
    } else {
      space_->memory_bytes -= chunks_.front().size;
    }
  }
}

}  // namespace weir::main_program
