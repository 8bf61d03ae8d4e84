#pragma once

#include <cstdint>
#include <string>

/// @file
/// How an application responds to records that it cannot process.

namespace weir {

/// The response to a record that cannot be read, processed or written (KIP-161, KIP-210, KIP-1033).
enum class ErrorResponse : std::uint8_t {
  kFail,  ///< Stop the application at the record, without committing the current commit interval.
  /// Skip the record from the failing operator on, and count it. The first one is logged.
  kContinue,
};

/// The response to a record with a negative timestamp (`default.timestamp.extractor`).
enum class InvalidTimestamp : std::uint8_t {
  kFail,  ///< `FailOnInvalidTimestamp`: stop the application at the record.
  kSkip,  ///< `LogAndSkipOnInvalidTimestamp`: drop and count the record.
  /// Use the highest timestamp of the partition so far, or fail if there is none.
  kUsePartitionTime,
};

/// The error handling of an application. As in Kafka Streams, by default every error stops it.
struct ErrorPolicies {
  /// Applies to a key or value that cannot be deserialized as the topic's type.
  ErrorResponse deserialization = ErrorResponse::kFail;
  /// Applies to a function or punctuator that throws.
  ErrorResponse processing = ErrorResponse::kFail;
  /// Applies to a serde that throws, and to a record that the log rejects, such as one that is too
  /// large.
  ErrorResponse production = ErrorResponse::kFail;
  /// `default.timestamp.extractor`. It applies to the topics that other programs write.
  InvalidTimestamp invalid_timestamp = InvalidTimestamp::kFail;
  /// `errors.dead.letter.queue.topic.name`. If it is empty, an application uses
  /// `<application.id>-records.dlq`, and the test driver only counts.
  ///
  /// A record that has failed, is late or lacks a key is written there as it was read, with its
  /// headers. These headers are appended (KIP-1034):
  ///
  /// - `__streams.errors.exception`: the exception that was thrown, or Weir's error code.
  /// - `__streams.errors.message`: its message.
  /// - `__streams.errors.stacktrace`: both of these, because C++ exceptions have no stack trace.
  /// - `__streams.errors.topic`, `.partition` and `.offset`: the origin of the record, as text.
  ///
  /// In a punctuator, and when the record cache is flushed, there is no input record, so the key
  /// and the value are null.
  std::string dead_letter_topic;
};

}  // namespace weir
