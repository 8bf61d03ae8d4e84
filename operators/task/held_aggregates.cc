#include "operators/task/held_aggregates.h"

#include "operators/plan/plan.h"

#include <weir/state/serde_text.h>

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <exception>
#include <string>

namespace weir::internal {
namespace {

std::atomic<std::size_t>& held_bytes_of_process() {
  static std::atomic<std::size_t> bytes{0};
  return bytes;
}

}  // namespace

void rethrow_for_held(TaskContext& task, std::string_view holder, std::string_view key_layout,
                      ByteView key) {
  task.acquit_record();
  const std::string context =
      fmt::format("{} cannot store the aggregate of all records with key {}", holder,
                  state::key_excerpt(key_layout, key));
  try {
    throw;
  } catch (const std::exception& exception) {
    throw_returned(Error(Errc::kHandlerThrew, exception.what()).with_context(context));
  } catch (...) {
    rethrow_in_context(context);
  }
}

// The flow has no record, so that none becomes a dead letter.
EncodedAggregate encode_held(AggregateObject& object, const HeldRow& row) {
  try {
    return object.encode();
  } catch (...) {
    const state::StoreOptions& options = row.store.options();
    row.site.guard(Flow(), [&] {
      rethrow_for_held(row.site.task, fmt::format("store '{}'", options.name), options.key_layout,
                       row.key);
    });
    throw;
  }
}

std::size_t HeldAggregate::measure(const Flow& flow, const HeldRow& row) {
  constexpr std::size_t kRecordBytesMin = 16;
  input_bytes_ += kRecordBytesMin + (flow.source == nullptr ? 0 : flow.source->value.size());
  if (input_bytes_ < 2 * measured_at_) {
    return 0;
  }
  measured_at_ = input_bytes_;
  const EncodedAggregate encoded = encode_held(*object_, row);
  const std::size_t before = encoded_bytes_;
  encoded_bytes_ = std::max(before, encoded.value.size() + encoded.states.size());
  return encoded_bytes_ - before;
}

bool HeldMemory::grow() {
  const std::size_t wanted = bytes_ + (bytes_ / 8);
  const std::size_t more = wanted - charge_.bytes();
  std::atomic<std::size_t>& total = held_bytes_of_process();
  if (wanted > std::min(bytes_max_, store_.memory_limit() / 4) ||
      total.load(std::memory_order_relaxed) + more > MemoryBudget::process().max_bytes() / 8) {
    return false;
  }
  total.fetch_add(more, std::memory_order_relaxed);
  charge_.set(wanted);
  return true;
}

void HeldMemory::clear() {
  held_bytes_of_process().fetch_sub(charge_.bytes(), std::memory_order_relaxed);
  charge_.set(0);
  bytes_ = 0;
}

}  // namespace weir::internal
