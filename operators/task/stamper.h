#pragma once

#include "operators/task/origins.h"
#include "operators/task/stamp.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>

namespace weir::internal {

// Stamps what a task writes to ordered topics: with the stamp of the record that it is processing,
// or else with that of the last one. Stamps never decrease, so readers keep the task's order.
// Only a record that was held back since an earlier place of the same commit is stamped with that.
//
// Threading: confined to the task.
class Stamper {
 public:
  explicit Stamper(std::uint32_t writer, std::optional<Origins> origins = {})
      : writer_(writer), origins_(std::move(origins)) {}

  // Until end_run(), the current record is places[progress]. Borrows both.
  // `input`: see Origins::begin_record().
  void begin_run(std::span<const Place> places, const std::size_t& progress,
                 std::size_t input = 0) {
    places_ = places;
    progress_ = &progress;
    input_ = input;
    cause_ = nullptr;
  }
  // See Origins. What a record releases counts as its own result.
  void begin_release(std::size_t release, std::uint64_t rank, ByteView key) {
    if (origins_.has_value() && places_.empty()) {
      origins_->begin_release(release, rank, key);
    }
  }
  void end_run() { places_ = {}; }
  // The task has reached this place.
  void raise(const Place& place) {
    written_ = std::max(written_, place.stamp);
    is_untimed_ = is_untimed_ && place.is_untimed;
  }
  // Readers may now pass the last stamp.
  void committed() { is_untimed_ = true; }

  // The place of a record that is written now.
  Place current() const {
    if (places_.empty()) {
      return {written_, writer_, is_untimed_};
    }
    const Place& place = places_[std::min(*progress_, places_.size() - 1)];
    return {std::max(written_, place.stamp), writer_, place.is_untimed};
  }
  // The next record gets `place`. Requires: current() returned it since the last commit.
  void backdate_next(const Place& place) { backdated_ = place; }

  // Call once for each record that is written. `origin` is valid until the next call.
  Place next_place(ByteView& origin) {
    Place place = current();
    written_ = place.stamp;
    if (backdated_.has_value()) [[unlikely]] {
      place = *std::exchange(backdated_, std::nullopt);
    }
    origin = origins_.has_value() && place.stamp == written_ ? next_origin(*origins_) : ByteView();
    return place;
  }
  // The same, but appends the headers and returns their number: none if the log is to choose the
  // timestamp.
  std::uint32_t append_headers(Timestamp timestamp, std::string& headers) {
    ByteView origin;
    const Place place = next_place(origin);
    return timestamp < 0 ? 0 : append_order_headers(place, origin, timestamp, headers);
  }
  // Adds a stamped record of this size to the memory that readers need.
  void count(std::size_t bytes) { bytes_ += bytes + sizeof(RecordView) + sizeof(Place); }
  // That memory, since the last call of take_bytes().
  std::size_t bytes() const { return bytes_; }
  std::size_t take_bytes() { return std::exchange(bytes_, 0); }
  Stamp written() const { return written_; }
  // Null unless its records have origins.
  Origins* origins() { return origins_.has_value() ? &*origins_ : nullptr; }
  const Origins* origins() const { return origins_.has_value() ? &*origins_ : nullptr; }

 private:
  ByteView next_origin(Origins& origins) {
    if (!places_.empty()) {
      const Place* const cause = &places_[std::min(*progress_, places_.size() - 1)];
      if (std::exchange(cause_, cause) != cause) {
        origins.begin_record(input_, cause->origin());
      }
    }
    return origins.next(written_);
  }

  std::uint32_t writer_;
  std::optional<Origins> origins_;
  std::size_t input_ = 0;
  const Place* cause_ = nullptr;  // the record of the last origin
  std::span<const Place> places_;
  const std::size_t* progress_ = nullptr;
  Stamp written_;
  std::optional<Place> backdated_;
  bool is_untimed_ = true;
  std::size_t bytes_ = 0;
};

}  // namespace weir::internal
