#include "operators/aggregate/columns_plan.h"

#include <weir/operators/internal/rolling.h>
#include <weir/runtime/endian.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <vector>

namespace weir::internal {
namespace {

constexpr std::size_t kExactTimeBytes = sizeof(Timestamp) + sizeof(std::int32_t);
constexpr std::int32_t kNanosPerMilli = ExactTime::kNanosMax + 1;

ExactTime load_exact_time(const char* bytes) {
  return {load_be<Timestamp>(bytes), load_be<std::int32_t>(bytes + sizeof(Timestamp))};
}

void store_exact_time(char* bytes, ExactTime time) {
  store_be(bytes, time.timestamp);
  store_be(bytes + sizeof(Timestamp), time.nanos);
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
  front_begin_ = load_be<std::uint32_t>(stacks);
  front_end_ = load_be<std::uint32_t>(stacks + 4);
  back_size_ = load_be<std::uint32_t>(stacks + 8);
  front_side_ = stacks[12] != 0;
  return true;
}

// The slots are used again, so a frame adds no keys to the store once it has reached its size.
ByteView RollingStacks::slot(bool side, std::uint32_t index) {
  slot_.clear();
  Serde<std::int64_t>::write((side ? std::int64_t{1} << 32U : 0) + index, slot_);
  return slot_;
}

ByteView RollingStacks::row_at(bool side, std::uint32_t index) {
  const NullableBytes row = rows_.get(key_, slot(side, index));
  if (row.size() < kExactTimeBytes) {
    throw_damaged_frame(core_);
  }
  return row.view();
}

bool RollingStacks::is_expired(const Last& frame) {
  const std::int64_t size = std::int64_t{front_end_ - front_begin_} + back_size_;
  if (frame.count() > 0 || size == 0) {
    return size > 0 && size >= frame.count();
  }
  const ByteView oldest =
      front_begin_ < front_end_ ? row_at(front_side_, front_begin_) : row_at(!front_side_, 0);
  return load_exact_time(oldest.data()) <= time_before(time_, frame.period());
}

void RollingStacks::flip(const std::function<ByteView(ByteView)>& merge_with_later) {
  front_side_ = !front_side_;
  front_begin_ = 0;
  front_end_ = std::exchange(back_size_, 0);
  for (std::uint32_t index = front_end_; index-- > 0;) {
    const ByteView row = row_at(front_side_, index);
    row_.assign(row.substr(0, kExactTimeBytes))
        .append(merge_with_later(row.substr(kExactTimeBytes)));
    rows_.write(key_, slot_, ByteView(row_));
  }
}

void RollingStacks::expire(const Last& frame,
                           const std::function<ByteView(ByteView)>& merge_with_later) {
  while (is_expired(frame)) {
    if (front_begin_ == front_end_) {
      flip(merge_with_later);
    }
    rows_.write(key_, slot(front_side_, front_begin_++), {});
  }
}

bool RollingStacks::push(ByteView row) {
  if (back_size_ == UINT32_MAX) {
    throw_returned(Error(Errc::kInvalidRecord, "the frame is full; use a shorter one"));
  }
  row_.assign(kExactTimeBytes, '\0').append(row);
  store_exact_time(row_.data(), time_);
  rows_.write(key_, slot(!front_side_, back_size_++), ByteView(row_));
  store_exact_time(head_->data(), time_);
  char* const stacks = head_->data() + kExactTimeBytes;
  store_be(stacks, front_begin_);
  store_be(stacks + 4, front_end_);
  store_be(stacks + 8, back_size_);
  stacks[12] = front_side_ ? 1 : 0;
  return back_size_ == 1;
}

NullableBytes RollingStacks::front() {
  return front_begin_ == front_end_ ? NullableBytes()
                                    : row_at(front_side_, front_begin_).substr(kExactTimeBytes);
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
