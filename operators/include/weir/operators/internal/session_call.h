#pragma once

#include <weir/runtime/clock.h>
#include <weir/runtime/record.h>
#include <weir/runtime/result.h>

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

// Waits for the committed result of one record of lanes (ADR 0075). Not part of the public API.

namespace weir {
class App;
}

namespace weir::internal {

// Identifies the record of a call. Its value is SessionCall::id().
inline constexpr std::string_view kCallHeader = "__session.call";

struct CallRequest {
  std::string_view topic;
  ByteView key;
  std::string_view reply_topic;
  Duration timeout{};
};

struct CallReply {
  std::optional<std::string> key;
  std::optional<std::string> value;
  Timestamp timestamp = kNoTimestamp;
  Headers headers;
};

// The caller begins a call, writes the record with kCallHeader, reports that write and waits.
//
// Ownership: shared with the callback of the write. It must not outlive its App.
// Threading: thread-safe.
class SessionCall {
 public:
  // Waits until this instance runs the partition of the key.
  // Errors: kInvalidArgument (no such lanes, or a function of the application calls), kFenced,
  //         kUnavailable, kClosed, that of App::error(), and those of the log.
  static Result<std::shared_ptr<SessionCall>> begin(App& app, const CallRequest& request);

  virtual ~SessionCall() = default;

  virtual const std::string& id() const = 0;
  virtual void note_written(PartitionId partition, Offset offset) = 0;
  virtual void note_write_failure(const Error& error) = 0;
  // Call it once. Errors: kInvalidRecord (a dead letter), kTimedOut (the outcome is unknown), and
  // that of the write.
  virtual Result<std::vector<CallReply>> wait() = 0;
};

}  // namespace weir::internal
