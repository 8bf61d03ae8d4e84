#pragma once

#include <weir/runtime/bytes.h>
#include <weir/runtime/result.h>
#include <weir/runtime/types.h>

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace weir {
class Backend;
class Topology;
}  // namespace weir

namespace weir::internal {

struct Plan;
class Calendar;

// What an application writes to a topic, for tools that do not have the C++ types.
struct OutputType {
  // What a key of time windows omits. All members are empty if that is not known.
  struct Windows {
    std::int64_t size_ms = 0;
    std::uint32_t calendar_unit = 0;  // a CalendarUnit, if there is a time zone
    std::string time_zone = {};
    std::int64_t calendar_offset_ms = 0;
    friend bool operator==(const Windows&, const Windows&) = default;
  };
  std::string key_layout = {};
  std::string value_layout = {};
  Windows windows = {};
  friend bool operator==(const OutputType&, const OutputType&) = default;
};
// By topic. What the writers of a topic disagree on is empty.
using OutputTypes = std::map<std::string, OutputType>;

// The windows are those of the nearest aggregation upstream.
OutputTypes output_types(const Plan& plan);
OutputTypes output_types(const Topology& topology);
// The windows of an output topic for display. Unlike the recorded ones, on which the form of an
// export depends, they are also known after top_per_window().
OutputType::Windows shown_topic_windows(const Topology& topology, const std::string& topic);
OutputType::Windows shown_store_windows(const Topology& topology, const std::string& store);
// Those of all recorded plans that can be decoded. Errors: the log's.
Result<OutputTypes> read_output_types(Backend& log);

// Whether only state::value_json() can show the bytes: they are not text or JSON, name no schema,
// and have no window.
bool is_binary_layout(std::string_view layout);

// Takes the keys of an output topic apart.
// Threading: immutable.
class OutputKeys {
 public:
  struct Window {
    ByteView key;
    // ISO 8601, with the offset of the windows' time zone if they have one.
    std::string start;
    std::string end;            // empty if it is not known
    Timestamp local_start = 0;  // the start plus that offset
  };

  explicit OutputKeys(const OutputType& type);

  bool has_windows() const { return times_ > 0; }
  // False for the one series of Stream::windowed_by().
  bool has_key_column() const { return !has_windows() || layout() != "no_key"; }
  bool has_sessions() const { return times_ == 2; }
  // Of the key without its window.
  const std::string& layout() const { return layout_; }
  // nullopt if the keys have no windows, or if the bytes are too short.
  std::optional<Window> split(ByteView bytes) const;
  // Any time in the form of a window's start.
  std::string time_text(Timestamp time) const;

 private:
  Timestamp end_of(Timestamp start) const;
  std::int64_t offset_ms_at(Timestamp time) const;

  std::string layout_;
  std::size_t times_ = 0;  // at the end of each key
  std::int64_t size_ms_ = 0;
  std::shared_ptr<const Calendar> calendar_;  // shared by copies; null without a time zone
};

}  // namespace weir::internal
