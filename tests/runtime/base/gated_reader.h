#pragma once

#include <weir/runtime/internal/growth_gate.h>

#include <fmt/format.h>

#include <map>
#include <string>

namespace weir::testing {

// A gate on the topic "t", with the reader's progress.
struct GatedReader {
  explicit GatedReader(Backend& log, weir::internal::GrowthGateOptions options = {})
      : gate(log, "t", options) {}

  // For example "0@3 2@?", or the name of the error.
  std::string pending(std::int32_t partition, Duration after = std::chrono::milliseconds(100)) {
    now += after;
    const auto cuts = gate.pending(
        PartitionId(partition),
        [this](PartitionId id) {
          return finished.contains(id.value()) ? Offset(finished[id.value()]) : kNoOffset;
        },
        now);
    if (!cuts.ok()) {
      return std::string(errc_name(cuts.error().code()));
    }
    std::string text;
    for (const weir::internal::GrowthCut& cut : *cuts) {
      text += fmt::format("{}{}@{}", text.empty() ? "" : " ", cut.parent.value(),
                          cut.offset == kNoOffset ? "?" : std::to_string(cut.offset.value()));
    }
    return text;
  }

  weir::internal::GrowthGate gate;
  std::map<std::int32_t, std::int64_t> finished;
  MonotonicTime now{};
};

}  // namespace weir::testing
