#pragma once

#include "operators/window/window_aggregator.h"

#include <cstdint>
#include <vector>

namespace weir::internal {

// Tumbling, hopping, calendar and unlimited windows: one hash lookup per record and window.
class AlignedAggregator : public WindowAggregator {
 public:
  explicit AlignedAggregator(const WindowParts& parts)
      : WindowAggregator(parts), store_(parts.cache.store()) {}

 protected:
  bool aggregate(ByteView key, Flow& flow) final;
  void prefetch(std::span<const RecordView> records) override;
  // Adds the current record to the open windows that start from `first` to `last`.
  virtual void add_to_windows(ByteView key, Timestamp first, Timestamp last, Flow& flow);

  state::WindowByteStore store_;

 private:
  Pane pane_;  // of the previous record, which saves most divisions and calendar lookups
  std::vector<std::uint64_t> hashes_;
};

}  // namespace weir::internal
