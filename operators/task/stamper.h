#pragma once

#include "operators/task/stamp.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <utility>

namespace weir::internal {

// Stamps what a task writes to ordered topics: with the stamp of the record that it is processing,
// or else with that of the last one. Stamps never decrease, so readers keep the task's order.
//
// Threading: confined to the task.
class Stamper {
 public:
  explicit Stamper(std::uint32_t writer) : writer_(writer) {}

  // Until end_run(), the current record is places[progress]. Borrows both.
  void begin_run(std::span<const Place> places, const std::size_t& progress) {
    places_ = places;
    progress_ = &progress;
  }
  void end_run() { places_ = {}; }
  // The task has reached this place.
  void raise(const Place& place) {
    written_ = std::max(written_, place.stamp);
    is_untimed_ = is_untimed_ && place.is_untimed;
  }
  // Readers may now pass the last stamp.
  void committed() { is_untimed_ = true; }

  // Appends the header and returns true, unless the log is to choose the record's timestamp.
  bool append_header(Timestamp timestamp, std::string& headers) {
    bool is_untimed = is_untimed_;
    if (!places_.empty()) {
      const Place& place = places_[std::min(*progress_, places_.size() - 1)];
      written_ = std::max(written_, place.stamp);
      is_untimed = place.is_untimed;
    }
    if (timestamp < 0) {
      return false;
    }
    append_stamp_header({written_, writer_, is_untimed}, timestamp, headers);
    return true;
  }
  // Adds a stamped record of this size to the memory that readers need.
  void count(std::size_t bytes) { bytes_ += bytes + sizeof(RecordView) + sizeof(Place); }
  // That memory, since the last call of take_bytes().
  std::size_t bytes() const { return bytes_; }
  std::size_t take_bytes() { return std::exchange(bytes_, 0); }
  Stamp written() const { return written_; }

 private:
  std::uint32_t writer_;
  std::span<const Place> places_;
  const std::size_t* progress_ = nullptr;
  Stamp written_;
  bool is_untimed_ = true;
  std::size_t bytes_ = 0;
};

}  // namespace weir::internal
