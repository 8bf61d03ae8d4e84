#pragma once

#include <weir/runtime/backend.h>

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

/// @file
/// The interface between an import and the system that it reads (`docs/reference/import.md`).

namespace weir {

/// Takes the records of an import. They become visible together with the next position.
///
/// Threading: Use it only during `ImportSource::read()`.
class ImportWriter {
 public:
  virtual ~ImportWriter() = default;

  /// Creates a topic with these settings unless it exists. Returns whether it has ever had records.
  /// An existing topic whose cleanup policy or retention would lose more than these is corrected.
  ///
  /// Errors: `kOffsetOutOfRange` if it was deleted or restored since the import last wrote to it,
  /// or has lost rows; `kInvalidConfig` if it has `weir.durability=memory` or cannot be corrected.
  virtual Result<bool> open_topic(const std::string& topic, const TopicConfig& config) = 0;
  /// Writes a record to the partition of its key, or to partition 0 if it has none. A topic that is
  /// not open is opened with unlimited retention.
  virtual Status write(const std::string& topic, const RecordRef& record) = 0;
  /// Returns the offset after the last written record of each partition.
  virtual Result<std::vector<Offset>> end_offsets(const std::string& topic) = 0;
  /// Writes a tombstone with this `time` for each key whose last record is a value before `ends`.
  /// One call handles as many keys as fit into 32 MiB. Pass 0 as `part`, and then the result until
  /// it is `std::nullopt`.
  ///
  /// Requires: Nothing was written since the last position.
  virtual Result<std::optional<std::uint32_t>> sweep(const std::string& topic,
                                                     std::span<const Offset> ends,
                                                     std::uint32_t part, Timestamp time) = 0;

  /// A result of `live_keys()`.
  struct Keys {
    std::vector<std::string> keys;           ///< In no particular order.
    std::optional<std::uint32_t> next_part;  ///< `std::nullopt` after the last part.
  };
  /// Returns the keys whose last record is a value, in parts like `sweep()`. It reads the whole
  /// topic, and calls `on_progress` regularly.
  ///
  /// Requires: Nothing was written since the last position.
  virtual Result<Keys> live_keys(const std::string& /*topic*/, std::uint32_t /*part*/,
                                 const std::function<void()>& /*on_progress*/) {
    return Error(Errc::kUnsupported, "this writer cannot read its topics");
  }
  /// Returns whether the topic does not exist. `open_topic()` then accepts that it was deleted.
  virtual Result<bool> forget_if_deleted(const std::string& /*topic*/) { return false; }
};

/// A system that can be read again from a position.
///
/// Errors: A retriable error (`is_retriable()`) pauses the import, which then discards the records
/// after the last position and calls `open()` again. Any other error ends the import.
///
/// Threading: It serves one import at a time, and is called on that import's thread.
class ImportSource {
 public:
  /// Whether another import is reading from a position.
  enum class Use : std::uint8_t {
    kUnknown,  ///< The source cannot tell. A new import then ends the earlier one.
    kFree,     ///< None is.
    kTaken,    ///< One is. This import waits until it has ended.
  };

  virtual ~ImportSource() = default;

  /// Returns a description for messages. It must not contain a password.
  virtual std::string name() const = 0;
  /// Continues after the last committed position, or starts at the beginning if there is none.
  /// `import_name` is `ImportOptions::name`.
  virtual Status open(const std::string& import_name,
                      const std::optional<std::string>& position) = 0;
  /// Writes records, and waits up to `timeout` if there are none. If it returns a position, the
  /// import commits it with all records that were written since the previous one. Of a long
  /// position, an end that does not change is not stored each time.
  virtual Result<std::optional<std::string>> read(ImportWriter& out, Duration timeout) = 0;
  /// Returns whether it has returned a position after everything that it held at `open()`.
  virtual bool is_caught_up() const = 0;

  /// Returns whether a program may stop calling `read()` for up to a minute, to run its jobs in steps
  /// (`docs/reference/guarantees.md`). The source's topics must then begin with `import_name` and a
  /// dot.
  virtual bool supports_steps() const { return false; }
  /// Returns whether the records up to the last position show a state that the source has had. They
  /// do not during a copy, for example. A program updates its exported tables only at such
  /// positions.
  ///
  /// Requires: Nothing was written since the last position.
  virtual Result<bool> is_consistent() { return is_caught_up(); }
  /// Returns the topics that do not follow the source while the others do. `is_consistent()` and
  /// `is_caught_up()` ignore them.
  virtual std::vector<std::string> stalled_topics() const { return {}; }
  /// Returns what needs attention although the import continues, the worst first. Each text has a
  /// remedy. They become a finding.
  virtual std::vector<std::string> problems() const { return {}; }
  /// Returns an error if a part of the source could not be read. An import that does not follow ends
  /// with it, after it has caught up with the other parts.
  virtual Status check_complete() const { return {}; }
  /// Called instead of `read()`, several times a second, while the import waits for the pipeline.
  virtual Status keep_alive() { return {}; }
  /// Tells that the position is durable, so that the data before it may be discarded.
  virtual Status confirm(const std::string& /*position*/) { return {}; }
  /// Ends what `open()` began. It is also called after a failed `open()`.
  virtual void close() {}
  /// Returns whether another import is reading from the position. It is called before `open()`.
  virtual Result<Use> use_of(const std::string& /*position*/) { return Use::kUnknown; }
  /// Tells the position that a resynchronization replaces. It is called before `open()`, and
  /// `release()` before the first new position is committed.
  virtual Status start_over(const std::string& /*position*/) { return {}; }
  /// Stops keeping data for a position that will never be used again. If `is_restored`, the log is
  /// a copy, whose original may still need that data.
  ///
  /// Errors: `kNotFound` if the data is not here, which does not end a resynchronization.
  virtual Status release(const std::string& /*position*/, bool /*is_restored*/) { return {}; }
  /// Returns how much data the source keeps only for this import, if it does.
  virtual std::optional<std::uint64_t> retained_bytes() const { return std::nullopt; }
};

}  // namespace weir
