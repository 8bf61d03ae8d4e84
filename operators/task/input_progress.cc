#include "operators/task/input_progress.h"

#include "operators/task/operator_times.h"

#include <weir/runtime/commit_metadata.h>
#include <weir/runtime/varint.h>

#include <algorithm>
#include <array>
#include <utility>

namespace weir::internal {
namespace {

class ProgressWriter {
 public:
  void add_unsigned(std::uint64_t value) {
    std::array<char, 10> number{};
    bytes.append(number.data(), write_uvarint(number.data(), value));
  }
  void add_signed(std::int64_t value) { add_unsigned(zigzag64(value)); }
  void add_stamp(Stamp stamp) {
    add_signed(stamp.time);
    add_unsigned(stamp.tie);
  }
  void add_origin(ByteView origin) {
    add_unsigned(origin.size());
    bytes.append(origin);
  }

  std::string bytes;
};

// After the end of the bytes, every number is 0 and is_valid() is false.
class ProgressReader {
 public:
  explicit ProgressReader(ByteView bytes) : at_(bytes.data()), end_(bytes.data() + bytes.size()) {}

  std::uint64_t take_unsigned() {
    std::uint64_t value = 0;
    at_ = is_valid() ? read_uvarint64(at_, end_, &value) : nullptr;
    return value;
  }
  std::int64_t take_signed() { return unzigzag64(take_unsigned()); }
  Stamp take_stamp() {
    const Timestamp time = take_signed();
    return {time, take_unsigned()};
  }
  // Empty if the bytes end here.
  ByteView take_origin() {
    const std::uint64_t size = is_at_end() ? 0 : take_unsigned();
    if (!is_valid() || size > static_cast<std::uint64_t>(end_ - at_)) {
      at_ = nullptr;
      return {};
    }
    return {std::exchange(at_, at_ + size), size};
  }
  bool is_at_end() const { return at_ == end_; }
  bool is_valid() const { return at_ != nullptr; }

 private:
  const char* at_;
  const char* end_;
};

}  // namespace

bool Cursor::covers(const OrderKey& key) const {
  return std::ranges::any_of(
      steps_, [&](const Step& step) { return key.offset < step.end && key <= step.key; });
}

void Cursor::add(const Step& step) {
  while (!steps_.empty() && steps_.back().key <= step.key) {
    steps_.pop_back();
  }
  steps_.push_back(step);
}

void Cursor::merge(Offset end, const std::optional<OrderKey>& lowest) {
  const auto first = std::ranges::find_if(
      steps_, [&](const Step& step) { return !lowest.has_value() || step.key < *lowest; });
  if (first != steps_.end()) {
    add({end, first->key});
  }
}

void Cursor::forget_below(Offset position) {
  std::erase_if(steps_, [&](const Step& step) { return step.end <= position; });
}

void Cursor::cut(Offset end) {
  for (Step& step : steps_) {
    step.end = std::min(step.end, end);
  }
}

std::string encode_input_progress(const InputProgress& progress) {
  if (progress == InputProgress()) {
    return {};
  }
  ProgressWriter out;
  out.add_stamp(progress.next);
  out.add_stamp(progress.last);
  out.add_signed(progress.seen);
  out.add_signed(progress.release == INT64_MAX ? kNoTimestamp : progress.release);
  out.add_unsigned(progress.cursor.steps().size());
  for (const Cursor::Step& step : progress.cursor.steps()) {
    out.add_signed(step.end.value());
    out.add_stamp(step.key.stamp);
    out.add_unsigned(step.key.writer);
    out.add_signed(step.key.offset.value());
  }
  const auto has_origin = [](const Cursor::Step& step) { return !step.key.origin.empty(); };
  if (progress.passed != 0 || !progress.last_origin.empty() ||
      std::ranges::any_of(progress.cursor.steps(), has_origin)) {
    out.add_origin(progress.last_origin);
    for (const Cursor::Step& step : progress.cursor.steps()) {
      out.add_origin(step.key.origin);
    }
  }
  if (progress.passed != 0) {
    out.add_signed(progress.passed);
  }
  return out.bytes;
}

std::optional<InputProgress> decode_input_progress(ByteView bytes) {
  InputProgress progress;
  if (bytes.empty()) {
    return progress;
  }
  ProgressReader in(bytes);
  progress.next = in.take_stamp();
  progress.last = in.take_stamp();
  progress.seen = in.take_signed();
  const Timestamp release = in.take_signed();
  progress.release = release < 0 ? INT64_MAX : release;
  std::vector<Cursor::Step> steps;
  for (std::uint64_t left = in.take_unsigned(); left > 0 && in.is_valid(); --left) {
    Cursor::Step& step = steps.emplace_back();
    step.end = Offset(in.take_signed());
    step.key.stamp = in.take_stamp();
    step.key.writer = static_cast<std::uint32_t>(in.take_unsigned());
    step.key.offset = Offset(in.take_signed());
  }
  progress.last_origin = in.take_origin();
  for (Cursor::Step& step : steps) {
    step.key.origin = in.take_origin();
    progress.cursor.add(step);
  }
  progress.passed = in.is_at_end() ? 0 : in.take_signed();
  return in.is_valid() ? std::optional(progress) : std::nullopt;
}

InputProgress progress_of(const CommittedOffset& committed) {
  const Result<CommitMetadata> metadata = decode_commit_metadata(committed.metadata);
  if (!metadata.ok()) {
    return {};
  }
  InputProgress progress = decode_input_progress(metadata->order).value_or(InputProgress());
  progress.has_paused_release = OperatorTimes::has_paused(metadata->processors);
  return progress;
}

}  // namespace weir::internal
