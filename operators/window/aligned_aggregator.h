#pragma once

#include "operators/window/window_aggregator.h"

#include <cstdint>
#include <string>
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
  void load_rows(std::span<const RecordView> records) override;
  // Adds the current record to the open windows that start from `first` to `last`.
  virtual void add_to_windows(ByteView key, Timestamp first, Timestamp last, Flow& flow);

  // Notes the rows of the windows from `first` to `last` for load_wanted(), which reads those that
  // are not in memory with one call. Rows beyond a bound are left to their own lookups.
  void want_rows(ByteView key, Timestamp first, Timestamp last);
  void load_wanted();

  state::WindowByteStore store_;

 private:
  Pane pane_;  // of the previous record, which saves most divisions and calendar lookups
  std::vector<std::uint64_t> hashes_;
  std::string wanted_keys_;
  std::vector<std::size_t> wanted_ends_;  // in wanted_keys_
  std::vector<ByteView> wanted_;
};

}  // namespace weir::internal
