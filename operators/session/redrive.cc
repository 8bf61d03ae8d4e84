#include "operators/commit/redriven_letters.h"
#include "operators/session/dead_letter_reader.h"
#include "operators/session/quarantine_format.h"
#include "operators/session/redrive_sender.h"

#include <weir/operators/dead_letters.h>
#include <weir/operators/internal/flow.h>
#include <weir/runtime/internal/history.h>

#include <fmt/format.h>

#include <unordered_set>
#include <utility>

namespace weir {

namespace internal {

namespace {

class Redrive {
 public:
  Redrive(Backend& log, const RedriveOptions& options, const OnRedrive& on_redrive)
      : options_(options),
        on_redrive_(on_redrive),
        of_any_reason_{.session = {},
                       .reason = {},
                       .error = options.filter.error,
                       .record = options.filter.record},
        routes_(log, options.target, options.on_warning),
        sender_(log, options.topic, routes_) {}

  Result<RedriveResult> run() {
    if (options_.executes) {
      WEIR_TRY(sender_.open());
    }
    // Unfiltered within a session: a letter that is left out holds back those behind it.
    const Status read = sender_.read(
        {.session = options_.filter.session, .reason = {}, .group = options_.filter.group},
        [this](const StoredDeadLetter& letter) { return take(letter); });
    // Also behind an error: what was sent is not to be sent again.
    const Status marked = sender_.flush();
    WEIR_TRY(Status(marked));
    WEIR_TRY(Status(read));
    result_.destinations = routes_.destinations();
    return result_;
  }

 private:
  Status take(const StoredDeadLetter& letter) {
    if (letter.is_redriven || letter.is_discarded) {
      result_.already += of_any_reason_.matches(letter) ? 1U : 0U;
      return {};
    }
    if (!options_.filter.matches(letter)) {
      hold(letter);
      return {};
    }
    WEIR_TRY_ASSIGN(const std::string why, why_held(letter));
    if (!why.empty()) {
      hold(letter);
      ++result_.held;
      on_redrive_(letter, why);
      return {};
    }
    if (repeats_earlier(letter)) {
      ++result_.already;
      return options_.executes ? mark_sent(letter) : Status();
    }
    WEIR_TRY_ASSIGN(const RedriveRoutes::Route route, routes_.route_of(letter));
    if (options_.executes) {
      Status sent = sender_.send(letter, route.topic);
      if (!sent.ok() && (sent.error().code() == Errc::kRecordTooLarge ||
                         sent.error().code() == Errc::kInvalidRecord)) {
        hold(letter);
        ++result_.held;
        on_redrive_(letter, fmt::format("{} refuses it: {}", route.topic, sent.error().message()));
        return {};
      }
      WEIR_TRY(std::move(sent));
      WEIR_TRY(mark_sent(letter));
    }
    routes_.note_sent(letter, route);
    ++result_.redriven;
    StoredDeadLetter routed = letter;
    routed.destination = route.topic;
    on_redrive_(routed, {});
    return {};
  }

  Status mark_sent(const StoredDeadLetter& letter) {
    return sender_.mark(letter.partition, letter.record.offset, record_checksum(letter.record),
                        kMarkSent);
  }

  // A group that crashes before its commit can write its dead letters again. A quarantine
  // recognizes repeats itself.
  bool repeats_earlier(const StoredDeadLetter& letter) {
    if (letter.group.empty() || letter.source_offset.empty() || has_quarantine_ticket(letter)) {
      return false;
    }
    RecordView content = letter.record;
    // Only a task's letter always has its record's time. The records that a join releases share
    // an offset, and may differ in nothing else.
    if (!letter.is_from_pipeline || is_of_export(letter)) {
      content.timestamp = kNoTimestamp;
    } else {
      content.timestamp = original_timestamp(letter);
    }
    const std::string id = fmt::format("{}/{}/{}/{}", letter.group, letter.source->to_string(),
                                       letter.source_offset, record_checksum(content));
    return !sent_records_.insert(id).second;
  }

  // The session's group and name; letters of no session are one by partition.
  static std::string session_of(const StoredDeadLetter& letter) {
    return letter.session.is_null()
               ? fmt::format("{}\n-{}", letter.group, letter.partition.partition.value())
               : fmt::format("{}\n+{}", letter.group, letter.session.view());
  }
  // Written for an error in a punctuator or behind the record cache.
  static bool lacks_record(const StoredDeadLetter& letter) {
    return letter.is_from_pipeline && letter.record.key.is_null() && letter.record.value.is_null();
  }
  // It would be late again, and count twice wherever it was in time.
  static bool is_late(const StoredDeadLetter& letter) {
    return letter.is_from_pipeline && letter.reason == drop_reason_name(DropReason::kLate);
  }
  // The processor keeps the order of a quarantine, and any later copy releases it.
  static bool may_be_passed(const StoredDeadLetter& letter) {
    return has_quarantine_ticket(letter) &&
           (letter.reason == "quarantined" || !can_reach_session(letter));
  }
  void hold(const StoredDeadLetter& letter) {
    if (!lacks_record(letter) && !may_be_passed(letter) && !letter.has_stopped_pipeline &&
        !is_late(letter)) {
      held_sessions_.insert(session_of(letter));
    }
  }

  Result<std::string> why_held(const StoredDeadLetter& letter) {
    if (lacks_record(letter)) {
      return std::string("it reports an error that had no input record");
    }
    if (letter.has_stopped_pipeline && options_.target == RedriveTarget::kGroup) {
      return std::string(
          "it stopped its application, which reads it again from its input; if you have moved "
          "the offset past it, use --to-source");
    }
    if (is_late(letter)) {
      return std::string(
          "it was late, and would be late again; raise the grace period and reset the application, "
          "or discard it");
    }
    if (!letter.source.has_value()) {
      return std::string(
          "it has no __session.dlq.topic and .partition to go back to, nor those of "
          "__streams.errors");
    }
    if (has_quarantine_ticket(letter) ? !can_reach_session(letter) : letter.is_value_omitted) {
      return std::string("its value was too large for the dead-letter topic and is not in it");
    }
    if (letter.redrive_count >= options_.redrives_max) {
      return fmt::format("it came back {} times already", letter.redrive_count);
    }
    if (options_.check_source) {
      if (const Status allowed = options_.check_source(letter.source->topic); !allowed.ok()) {
        return allowed.error().message();
      }
    }
    WEIR_TRY_ASSIGN(const std::int32_t partitions, sender_.partitions_of(letter.source->topic));
    if (letter.source->partition.value() >= partitions) {
      return fmt::format("{} does not exist", letter.source->to_string());
    }
    WEIR_TRY_ASSIGN(const RedriveRoutes::Route route, routes_.route_of(letter));
    if (!route.obstacle.empty()) {
      return route.obstacle;
    }
    return held_sessions_.contains(session_of(letter))
               ? std::string(
                     "an earlier dead-letter record of its session is held or not selected; "
                     "redrive or discard that one first")
               : std::string();
  }

  const RedriveOptions& options_;
  const OnRedrive& on_redrive_;
  const DeadLetterFilter of_any_reason_;  // what RedriveResult::already counts
  RedriveRoutes routes_;
  RedriveSender sender_;
  std::unordered_set<std::string> held_sessions_;
  std::unordered_set<std::string> sent_records_;  // one for each that this run has sent
  RedriveResult result_;
};

}  // namespace
}  // namespace internal

Result<RedriveResult> redrive_dead_letters(Backend& log, const RedriveOptions& options,
                                           const OnRedrive& on_redrive) {
  return internal::Redrive(log, options, on_redrive).run();
}

}  // namespace weir
