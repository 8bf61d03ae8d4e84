#include "operators/aggregate/columns_plan.h"

#include <weir/operators/internal/rolling.h>
#include <weir/runtime/endian.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <vector>

namespace weir::internal {
namespace {

constexpr std::size_t kExactTimeBytes = sizeof(Timestamp) + sizeof(std::int32_t);
constexpr std::size_t kSizeBytes = sizeof(std::uint32_t);
constexpr std::size_t kEntryOverhead = kExactTimeBytes + kSizeBytes;
// With a row for each record, long frames would miss the CPU's caches. A push rewrites one block.
constexpr std::size_t kBlockBytes = 512;
constexpr std::int32_t kNanosPerMilli = ExactTime::kNanosMax + 1;

ExactTime load_exact_time(const char* bytes) {
  return {load_be<Timestamp>(bytes), load_be<std::int32_t>(bytes + sizeof(Timestamp))};
}

void store_exact_time(char* bytes, ExactTime time) {
  store_be(bytes, time.timestamp);
  store_be(bytes + sizeof(Timestamp), time.nanos);
}

void append_entry(ExactTime time, ByteView row, std::string& block) {
  const std::size_t begin = block.size();
  block.append(kExactTimeBytes, '\0').append(row).append(kSizeBytes, '\0');
  store_exact_time(&block[begin], time);
  store_be(&block[block.size() - kSizeBytes], static_cast<std::uint32_t>(block.size() - begin));
}

ByteView row_of(ByteView entry) {
  return entry.substr(kExactTimeBytes, entry.size() - kEntryOverhead);
}

ExactTime time_before(ExactTime time, std::chrono::nanoseconds period) {
  const auto nanos = time.nanos - static_cast<std::int32_t>(period.count() % kNanosPerMilli);
  const Timestamp millis = time.timestamp - (period.count() / kNanosPerMilli);
  return nanos < 0 ? ExactTime{millis - 1, nanos + kNanosPerMilli} : ExactTime{millis, nanos};
}

std::string frame_store_name(std::string_view name) {
  return std::string(name) + "-frame";
}

[[noreturn]] void throw_damaged_frame(ProcessorCore& core) {
  core.fail(Error(Errc::kCorrupt,
                  fmt::format("the stores of '{}' do not fit together, so its results would be "
                              "wrong; reset the application",
                              core.site().name)));
  throw_returned(core.site().task.status().error());
}

}  // namespace

RollingStacks::RollingStacks(ProcessorCore& core, std::string_view name, TypeInfo rows)
    : core_(core), rows_(core, frame_store_name(name), {type_info<Bytes>(), rows}) {}

bool RollingStacks::begin(ByteView key, std::string& head, std::size_t running_bytes) {
  const Flow& flow = *core_.flow();
  TaskContext& task = core_.site().task;
  if (!rows_.is_open() || task.refuses_time(flow, rows_.binding().store()->options().name)) {
    return false;
  }
  key_ = key;
  head_ = &head;
  time_ = flow.exact_time();
  if (head.empty()) {
    head.assign(kHeadBytes + running_bytes, '\0');
    store_exact_time(head.data(), time_);
  } else if (head.size() != kHeadBytes + running_bytes) {
    throw_damaged_frame(core_);
  }
  if (const ExactTime latest = load_exact_time(head.data()); time_ < latest) {
    task.late_records().add(
        {LateKind::kRolling, core_.site().name, latest.timestamp - time_.timestamp, 0});
    core_.site().drop(DropReason::kLate, flow);
    return false;
  }
  const char* const stacks = head.data() + kExactTimeBytes;
  size_ = load_be<std::uint32_t>(stacks);
  back_blocks_ = load_be<std::uint32_t>(stacks + 4);
  front_blocks_ = load_be<std::uint32_t>(stacks + 8);
  popped_bytes_ = load_be<std::uint32_t>(stacks + 12);
  return true;
}

// The slots are used again, so a frame adds no keys to the store once it has reached its size.
ByteView RollingStacks::slot(Side side, std::uint32_t index) {
  slot_.clear();
  Serde<std::int64_t>::write((side == Side::kFront ? std::int64_t{1} << 32U : 0) + index, slot_);
  return slot_;
}

ByteView RollingStacks::block_at(Side side, std::uint32_t index) {
  const NullableBytes block = rows_.get(key_, slot(side, index));
  if (block.size() < kEntryOverhead) {
    throw_damaged_frame(core_);
  }
  return block.view();
}

ByteView RollingStacks::last_entry(ByteView block) {
  const std::size_t size =
      block.size() < kEntryOverhead ? 0 : load_be<std::uint32_t>(&block[block.size() - kSizeBytes]);
  if (size < kEntryOverhead || size > block.size()) {
    throw_damaged_frame(core_);
  }
  return block.substr(block.size() - size);
}

ByteView RollingStacks::front_block() {
  const ByteView block = block_at(Side::kFront, front_blocks_ - 1);
  return block.substr(0, block.size() - std::min<std::size_t>(popped_bytes_, block.size()));
}

bool RollingStacks::is_expired(const Last& frame) {
  if (frame.count() > 0 || size_ == 0) {
    return size_ > 0 && size_ >= frame.count();
  }
  const ByteView oldest = front_blocks_ > 0 ? last_entry(front_block()) : block_at(Side::kBack, 0);
  return load_exact_time(oldest.data()) <= time_before(time_, frame.period());
}

void RollingStacks::flip(const std::function<ByteView(ByteView)>& merge_with_later) {
  block_.clear();
  while (back_blocks_ > 0) {
    const std::string back(block_at(Side::kBack, --back_blocks_));
    rows_.write(key_, slot_, {});
    for (ByteView rest = back; !rest.empty();) {
      const ByteView entry = last_entry(rest);
      rest.remove_suffix(entry.size());
      append_entry(load_exact_time(entry.data()), merge_with_later(row_of(entry)), block_);
      if (block_.size() >= kBlockBytes || (rest.empty() && back_blocks_ == 0)) {
        rows_.write(key_, slot(Side::kFront, front_blocks_++), ByteView(block_));
        block_.clear();
      }
    }
  }
}

void RollingStacks::expire(const Last& frame,
                           const std::function<ByteView(ByteView)>& merge_with_later) {
  for (; is_expired(frame); --size_) {
    if (front_blocks_ == 0) {
      flip(merge_with_later);
    }
    const ByteView block = front_block();
    if (const std::size_t bytes = last_entry(block).size(); bytes < block.size()) {
      popped_bytes_ += static_cast<std::uint32_t>(bytes);
    } else {
      rows_.write(key_, slot(Side::kFront, --front_blocks_), {});
      popped_bytes_ = 0;
    }
  }
}

bool RollingStacks::push(ByteView row) {
  if (size_ == UINT32_MAX) {
    throw_returned(Error(Errc::kInvalidRecord, "the frame is full; use a shorter one"));
  }
  const ByteView last = back_blocks_ == 0 ? ByteView() : block_at(Side::kBack, back_blocks_ - 1);
  const bool is_first = last.empty();
  block_.assign(last.size() < kBlockBytes ? last : ByteView());
  back_blocks_ += block_.empty() ? 1U : 0U;
  append_entry(time_, row, block_);
  rows_.write(key_, slot(Side::kBack, back_blocks_ - 1), ByteView(block_));
  store_exact_time(head_->data(), time_);
  char* const stacks = head_->data() + kExactTimeBytes;
  store_be(stacks, ++size_);
  store_be(stacks + 4, back_blocks_);
  store_be(stacks + 8, front_blocks_);
  store_be(stacks + 12, popped_bytes_);
  return is_first;
}

NullableBytes RollingStacks::front() {
  return front_blocks_ == 0 ? NullableBytes() : row_of(last_entry(front_block()));
}

// The stored frames fit only these columns, so the parameters make the upgrade check refuse others.
void declare_rolling(KeyedDeclaration& keyed, StoreDeclaration rows, const ColumnSummary& columns,
                     const Last& frame) {
  PlanBuilder& plan = *keyed.inputs.front().plan;
  check_columns(plan, columns.store, columns);
  if (columns.has_quantiles || columns.distinct_counts > 0) {
    plan.mistake(fmt::format(
        "rolling '{}' has a quantile or a distinct count: compute those in a hopping window",
        columns.store));
  }
  if (frame.count() <= 0 && frame.period().count() <= 0) {
    plan.mistake(fmt::format("rolling '{}' has an empty frame: use a positive period or count",
                             columns.store));
  }
  std::vector<std::string> members;
  members.reserve(columns.members.size());
  for (const ColumnMember& member : columns.members) {
    members.push_back(member.name.empty() ? std::to_string(member.offset) : member.name);
  }
  keyed.op = Operator::kRolling;
  keyed.state.schema.parameters = fmt::format(
      "the rolling columns ({}) as ({}) of the last {}", columns.text, fmt::join(members, ", "),
      frame.count() > 0 ? fmt::format("{} records", frame.count())
                        : fmt::format("{} ns", frame.period().count()));
  rows.key = type_info<Bytes>();
  rows.layout.value = compose_layout("frame", {rows.layout.value});
  rows.schema = keyed.state.schema;
  keyed.collections.push_back({frame_store_name(columns.store), std::move(rows), std::nullopt});
}

}  // namespace weir::internal
