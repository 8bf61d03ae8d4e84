#pragma once

#include <weir/runtime/backend.h>
#include <weir/runtime/result.h>

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

/// @file
/// Reads the dead-letter records of sessions and pipelines, and sends them back to their group.

namespace weir {

/// A dead-letter record and what its headers say about the failure. It borrows the record.
struct StoredDeadLetter {
  const TopicPartition& partition;       ///< The partition of the dead-letter topic.
  const RecordView& record;              ///< The record as it is stored there.
  std::optional<TopicPartition> source;  ///< Where it came from, if the headers say so.
  std::string_view source_offset;        ///< Its offset in the source, as text.
  std::string_view event_id;             ///< Its event id, which a redrive keeps.
  NullableBytes session;                 ///< Its session, or the key if no header names one.
  std::string_view reason;               ///< Why it was given up, such as `permanent` or `late`.
  std::string_view attempts;             ///< The number of attempts, as text.
  std::string_view error_class;          ///< The error's code or exception type.
  std::string_view error_message;        ///< The error's message.
  std::uint32_t redrive_count = 0;       ///< How often it was redriven before this failure.
  bool is_value_omitted = false;         ///< The value was too large for the dead-letter topic.
  bool is_redriven = false;              ///< This record has been redriven.
  bool is_from_pipeline = false;         ///< It is described by `__streams.errors.*` headers.
  bool is_discarded = false;             ///< It was given up by a discard.
  std::string_view group = {};           ///< The group that failed; empty if no header names it.
  std::string_view destination = {};     ///< In OnRedrive, the topic that it is sent to.
  bool has_stopped_pipeline = false;     ///< It was not skipped, so the next start reads it again.
};

/// Selects dead-letter records. A member without a value matches every record.
struct DeadLetterFilter {
  std::optional<std::string> session;     ///< The session, or the key of a pipeline's record.
  std::optional<std::string> reason;      ///< The reason, as in StoredDeadLetter::reason.
  std::optional<std::string> group = {};  ///< The group, or the application that it belongs to.
  std::optional<std::string> error = {};  ///< The error's whole message, or its class.
  /// One record, by its partition and offset in the dead-letter topic.
  std::optional<std::pair<PartitionId, Offset>> record = {};

  /// Returns whether `letter` meets every condition.
  bool matches(const StoredDeadLetter& letter) const;
};

/// Receives one dead-letter record, which is valid during the call. An error ends the reading.
using TakeDeadLetter = std::function<Status(const StoredDeadLetter&)>;

/// Passes the records that `topic` has now to `take`, by partition and offset. The records of a
/// session are therefore in order.
///
/// Errors: `kUnknownTopic`, and those of `take` and of the log.
Status read_dead_letters(Backend& log, const std::string& topic, const DeadLetterFilter& filter,
                         const TakeDeadLetter& take);

/// Who receives the records of a redrive or a discard.
enum class RedriveTarget {
  /// Only the group that failed, through the topic `<group>-<source>-redrive`. A record that names
  /// no group is copied to its source topic, with a warning.
  kGroup,
  kSource,  ///< Every consumer of the source topic, including later replays.
};

/// A topic that receives records.
struct RedriveDestination {
  std::string topic;          ///< Its name.
  std::string source;         ///< The topic that the records came from.
  std::string group;          ///< The only group that reads it; empty if it is the source.
  std::uint64_t records = 0;  ///< The number of records.
};

/// The arguments of redrive_dead_letters() and discard_dead_letters().
struct RedriveOptions {
  std::string topic;               ///< The dead-letter topic.
  DeadLetterFilter filter;         ///< The records to send or give up.
  std::uint32_t redrives_max = 3;  ///< A record that was redriven this often is held back.
  bool executes = false;           ///< If false, nothing is written and the result is a preview.
  /// If set, it is asked whether a source topic may be written. After an error, the record is held
  /// back with the error's message.
  std::function<Status(const std::string& source_topic)> check_source = {};
  RedriveTarget target = RedriveTarget::kGroup;  ///< Who receives the records.
  /// If set, it receives each distinct warning. Otherwise, warnings are logged.
  std::function<void(const std::string&)> on_warning = {};
};

/// What a redrive did, or would do.
struct RedriveResult {
  std::uint64_t redriven = 0;  ///< Records that were sent.
  std::uint64_t already = 0;   ///< Records that were redriven or discarded before.
  std::uint64_t held = 0;      ///< Records that cannot be sent, or follow one in their session.
  std::vector<RedriveDestination> destinations = {};  ///< Where the records were sent.
};

/// Receives each record that is sent or held back. `held` is the reason, or empty if it is sent.
using OnRedrive = std::function<void(const StoredDeadLetter&, std::string_view held)>;

/// Sends dead-letter records back to the group that failed, with their event id, their
/// original coordinates and a `redrive.count` header. If the topic has grown, they follow their key.
/// The application may be running.
///
/// The records of a session are sent in order, and one that is held back also holds back the later
/// ones. A redriven record is processed after newer records of its session, unless the session is
/// in quarantine: then all its records are processed once and in their original order.
///
/// Progress is stored in the compacted topic `<topic>.redriven`, so no later call sends a record
/// again. It is committed in one transaction with the records for a group. Of copies to a source
/// topic, up to 1,000 may be sent twice after a crash, with the same event ids.
///
/// Only one redrive or discard of a topic executes at a time, across all processes. A second one
/// waits for up to five seconds. One that has crashed blocks the others for up to 30 seconds.
///
/// Errors: `kUnknownTopic` (the dead-letter topic, or a source that was deleted), `kLocked` (another
/// redrive is running), and those of the log.
Result<RedriveResult> redrive_dead_letters(Backend& log, const RedriveOptions& options,
                                           const OnRedrive& on_redrive);

/// Returns whether `group` has yet to finish and commit redriven records of the topic `source`.
///
/// Errors: those of the log.
Result<bool> has_unfinished_redrive(Backend& log, const std::string& group,
                                    const std::string& source);

/// The arguments of discard_quarantined().
struct DiscardOptions {
  std::string topic;                        ///< The dead-letter topic.
  std::optional<std::string> session = {};  ///< One session, or all that are quarantined.
  bool is_first_only = false;  ///< Gives up only the record that failed; the later ones run.
  bool executes = false;       ///< If false, nothing is written and the result is a preview.
  std::optional<std::string> group = {};                    ///< As in DeadLetterFilter.
  RedriveTarget target = RedriveTarget::kGroup;             ///< Who receives the requests.
  std::function<void(const std::string&)> on_warning = {};  ///< As in RedriveOptions.
};

/// What a discard did, or would do.
struct DiscardResult {
  std::uint64_t sessions = 0;  ///< Sessions that were released.
  std::uint64_t records = 0;   ///< Records that were given up.
  std::uint64_t held = 0;      ///< Sessions that their dead-letter records no longer identify.
  std::vector<RedriveDestination> destinations = {};  ///< Where the requests were sent.
  std::uint64_t kept = 0;  ///< Of discard_dead_letters(): selected records that stay in quarantine.
};

/// Gives up the records that quarantined sessions have in the dead-letter topic now, and releases
/// the sessions. The request travels like a redrive, as a marked copy of the record
/// that failed. A session whose redrive has been sent is left alone, unless `options.session` names
/// it.
///
/// Errors: as redrive_dead_letters().
Result<DiscardResult> discard_quarantined(Backend& log, const DiscardOptions& options);

/// Gives up the pending records that match `options.filter`, so that no redrive sends them.
/// `options.redrives_max` does not apply.
///
/// A quarantine is given up from its first record on, as far as its records match. The session is
/// then released as by discard_quarantined(), and runs the others.
///
/// Errors: as redrive_dead_letters().
Result<DiscardResult> discard_dead_letters(Backend& log, const RedriveOptions& options);

}  // namespace weir
