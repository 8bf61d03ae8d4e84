#include "operators/commit/redriven_letters.h"
#include "operators/session/quarantine_format.h"
#include "operators/session/redrive_sender.h"

#include <weir/operators/dead_letters.h>
#include <weir/runtime/internal/history.h>

#include <algorithm>
#include <map>
#include <optional>
#include <vector>

namespace weir {
namespace internal {
namespace {

// Reads the topic twice: first to find each session's last failure, then to send its copy.
// Bounds: about 50 bytes for each quarantined record that is neither redriven nor discarded.
class Discard {
 public:
  Discard(Backend& log, const DiscardOptions& options)
      : options_(options),
        routes_(log, options.target, options.on_warning),
        sender_(log, options.topic, routes_) {}

  Result<DiscardResult> run() {
    if (options_.executes) {
      WEIR_TRY(sender_.open());
    }
    WEIR_TRY(read(&Discard::survey));
    const Status released = read(&Discard::release);
    const Status marked = sender_.flush();
    WEIR_TRY(Status(released));
    WEIR_TRY(Status(marked));
    result_.destinations = routes_.destinations();
    return result_;
  }

 private:
  struct Unmarked {
    PartitionId partition;
    Offset offset;
    std::uint32_t checksum = 0;
    std::uint64_t sequence = 0;
  };
  struct Session {
    std::uint64_t round = 0;  // the last
    std::uint64_t last = 0;   // sequence
    std::vector<Unmarked> unmarked;
    std::optional<std::uint64_t> first;  // sequence to give up
    bool is_released = false;
  };
  using Step = Status (Discard::*)(const StoredDeadLetter&, const QuarantineTicket&);

  Status read(Step step) {
    return sender_.read({.session = options_.session, .reason = {}, .group = options_.group},
                        [&](const StoredDeadLetter& letter) {
                          const auto ticket = QuarantineTicket::read(letter.record.headers);
                          return ticket.has_value() && !letter.is_from_pipeline
                                     ? (this->*step)(letter, *ticket)
                                     : Status();
                        });
  }

  Status survey(const StoredDeadLetter& letter, const QuarantineTicket& ticket) {
    Session& session = sessions_[ticket.id];
    session.round = std::max(session.round, ticket.round);
    session.last = std::max(session.last, ticket.sequence);
    if (!letter.is_redriven && !letter.is_discarded) {
      session.unmarked.push_back({letter.partition.partition, letter.record.offset,
                                  record_checksum(letter.record), ticket.sequence});
    }
    return {};
  }

  Status release(const StoredDeadLetter& letter, const QuarantineTicket& ticket) {
    Session& session = sessions_[ticket.id];
    if (ticket.round != session.round || letter.is_redriven || letter.is_discarded ||
        session.is_released) {
      return {};
    }
    if (!session.first.has_value()) {
      // The head has been redriven, so this record is probably about to run.
      if (letter.reason == "quarantined" && !options_.session.has_value()) {
        return {};
      }
      session.first = ticket.sequence;
      ++result_.held;
    }
    if (!letter.source.has_value() || !can_reach_session(letter)) {
      return {};  // a later record may
    }
    const std::uint64_t first = *session.first;
    const std::uint64_t last = options_.is_first_only ? first : session.last;
    session.is_released = true;
    --result_.held;
    WEIR_TRY_ASSIGN(const RedriveRoutes::Route route, routes_.route_of(letter));
    if (!route.obstacle.empty()) {
      routes_.warn("a request to discard is not sent: " + route.obstacle);
      return {};
    }
    routes_.note_sent(letter, route);
    ++result_.sessions;
    result_.records += last - first + 1;
    if (!options_.executes) {
      return {};
    }
    WEIR_TRY(send(letter, route.topic, last));
    for (const Unmarked& one : session.unmarked) {
      const bool is_given_up = one.sequence >= first && one.sequence <= last;
      WEIR_TRY(sender_.mark({options_.topic, one.partition}, one.offset, one.checksum,
                            is_given_up ? kMarkDiscarded : kMarkSent));
    }
    return {};
  }

  Status send(const StoredDeadLetter& letter, const std::string& topic, std::uint64_t last) {
    Headers headers(letter.record.headers);
    headers.add(kQuarantineDiscard, ByteView(std::to_string(last)));
    RecordView record = letter.record;
    record.headers = headers.view();
    record.timestamp = kNoTimestamp;  // the topic may no longer accept the original one
    return sender_.send({.partition = letter.partition,
                         .record = record,
                         .source = letter.source,
                         .source_offset = {},
                         .event_id = letter.event_id,
                         .session = letter.session,
                         .reason = {},
                         .attempts = {},
                         .error_class = {},
                         .error_message = {},
                         .redrive_count = letter.redrive_count,
                         .is_value_omitted = letter.is_value_omitted,
                         .group = letter.group},
                        topic);
  }

  const DiscardOptions& options_;
  RedriveRoutes routes_;
  RedriveSender sender_;
  std::map<std::uint64_t, Session> sessions_;  // by QuarantineTicket::id
  DiscardResult result_;
};

}  // namespace
}  // namespace internal

Result<DiscardResult> discard_quarantined(Backend& log, const DiscardOptions& options) {
  return internal::Discard(log, options).run();
}

}  // namespace weir
