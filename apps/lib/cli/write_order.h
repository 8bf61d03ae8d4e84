#pragma once

#include "apps/lib/input/notices.h"

#include <weir/log/producer.h>
#include <weir/operators/internal/exact_time.h>
#include <weir/runtime/clock.h>

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace weir::cli {

// Keeps the time order of records that go to several partitions while an application reads them.
// The application waits only for stored records, and batches reach their partitions in any order.
// Until there is such a reader, the producer keeps its batches.
//
// Bounds:    it looks for a reader about once a second, and for at most a twentieth of the time.
// Threading: confined to its owner, which keeps the references alive.
class WriteOrder {
 public:
  // Returns the name of a running application, if any. An error causes a warning and ends the
  // search, because a writer need not have the permission to describe groups.
  using FindReader = std::function<Result<std::optional<std::string>>()>;
  enum class Times : std::uint8_t { kKnown, kUnknown };  // without them, it can only warn

  // What decides the partition of a record, as far as the order of ties matters.
  struct Destination {
    std::string_view topic;
    ByteView key;
  };

  // Keeps the order from the start, and does not warn.
  WriteOrder() = default;
  WriteOrder(FindReader find_reader, Times times, Notices& notices)
      : find_reader_(std::move(find_reader)), times_(times), notices_(&notices), is_kept_(false) {}

  // Call it before each record is sent. Records with equal times and destinations are sent
  // together. Errors: those of Producer::flush().
  Status await_turn(log::Producer& producer, internal::ExactTime time,
                    Destination destination = {});
  // Call it after the last record is stored.
  void finish();
  bool is_kept() const { return is_kept_; }

 private:
  void look_for_reader();

  FindReader find_reader_;  // null when there is no need to look
  Times times_ = Times::kKnown;
  Notices* notices_ = nullptr;
  bool is_kept_ = true;
  std::uint64_t records_ = 0;
  MonotonicTime next_look_ = MonotonicTime::min();
  // Of the records that may not be stored yet.
  internal::ExactTime sent_time_;
  std::string sent_topic_;
  std::string sent_key_;
};

// A pipeline that runs and reads the topic. Errors: also if it is not among the first 200 groups.
Result<std::optional<std::string>> find_running_reader(Admin& admin, const std::string& topic);
// Errors: kUnauthorized if find_running_reader() can miss a pipeline for lack of a permission.
Status check_groups_are_visible(Admin& admin);

}  // namespace weir::cli
