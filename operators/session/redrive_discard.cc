#include "operators/commit/redriven_letters.h"
#include "operators/session/quarantine_format.h"
#include "operators/session/redrive_sender.h"

#include <weir/operators/dead_letters.h>
#include <weir/runtime/internal/history.h>

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <vector>

namespace weir {
namespace internal {
namespace {

// Reads the topic twice: first to find each session's last failure, then to send its copy.
// Bounds: about 100 bytes for each quarantined record that is neither redriven nor discarded.
class Discard {
 public:
  // With a `selection`, it gives up only those records, but also outside a quarantine.
  Discard(Backend& log, const DiscardOptions& options, const RedriveOptions* selection)
      : options_(options),
        selection_(selection),
        routes_(log, options.target, options.on_warning),
        sender_(log, options.topic, routes_) {}

  Result<DiscardResult> run() {
    if (options_.executes) {
      WEIR_TRY(sender_.open());
    }
    WEIR_TRY(read(&Discard::survey, [](const StoredDeadLetter&) { return Status(); }));
    const Status released = read(&Discard::release, std::bind_front(&Discard::retire, this));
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
    std::set<std::uint64_t> selected;    // sequences
    std::optional<std::uint64_t> first;  // sequence to give up
    bool is_settled = false;
  };
  using Step = Status (Discard::*)(const StoredDeadLetter&, const QuarantineTicket&);

  Status read(Step step, const TakeDeadLetter& take_unquarantined) {
    return sender_.read({.session = options_.session, .reason = {}, .group = options_.group},
                        [&](const StoredDeadLetter& letter) {
                          const auto ticket = QuarantineTicket::read(letter.record.headers);
                          return ticket.has_value() && !letter.is_from_pipeline
                                     ? (this->*step)(letter, *ticket)
                                     : take_unquarantined(letter);
                        });
  }

  bool is_selected(const StoredDeadLetter& letter) const {
    return selection_ != nullptr && !letter.is_redriven && !letter.is_discarded &&
           selection_->filter.matches(letter);
  }

  Status retire(const StoredDeadLetter& letter) {
    if (!is_selected(letter)) {
      return {};
    }
    ++result_.records;
    return options_.executes ? sender_.mark(letter.partition, letter.record.offset,
                                            record_checksum(letter.record), kMarkDiscarded)
                             : Status();
  }

  // The sequence up to which the session is given up.
  std::uint64_t last_of(const Session& session, std::uint64_t first) const {
    if (selection_ == nullptr) {
      return options_.is_first_only ? first : session.last;
    }
    std::uint64_t last = first;
    while (session.selected.contains(last + 1)) {
      ++last;
    }
    return last;
  }

  // Empty if the request may be sent.
  std::string obstacle_of(const StoredDeadLetter& letter, const RedriveRoutes::Route& route) const {
    const Status allowed = selection_ != nullptr && selection_->check_source
                               ? selection_->check_source(letter.source->topic)
                               : Status();
    return allowed.ok() ? route.obstacle : allowed.error().message();
  }

  Status survey(const StoredDeadLetter& letter, const QuarantineTicket& ticket) {
    Session& session = sessions_[ticket.id];
    session.round = std::max(session.round, ticket.round);
    session.last = std::max(session.last, ticket.sequence);
    if (!letter.is_redriven && !letter.is_discarded) {
      session.unmarked.push_back({letter.partition.partition, letter.record.offset,
                                  record_checksum(letter.record), ticket.sequence});
    }
    if (is_selected(letter) && session.selected.insert(ticket.sequence).second) {
      ++result_.kept;
    }
    return {};
  }

  Status release(const StoredDeadLetter& letter, const QuarantineTicket& ticket) {
    Session& session = sessions_[ticket.id];
    if (ticket.round != session.round || letter.is_redriven || letter.is_discarded ||
        session.is_settled) {
      return {};
    }
    if (!session.first.has_value()) {
      // The head has been redriven, so this record is probably about to run.
      if (letter.reason == "quarantined" && !options_.session.has_value()) {
        return {};
      }
      if (selection_ != nullptr && !session.selected.contains(ticket.sequence)) {
        session.is_settled = true;
        return {};
      }
      session.first = ticket.sequence;
      ++result_.held;
    }
    if (!letter.source.has_value() || !can_reach_session(letter)) {
      return {};  // a later record may
    }
    const std::uint64_t first = *session.first;
    const std::uint64_t last = last_of(session, first);
    session.is_settled = true;
    --result_.held;
    WEIR_TRY_ASSIGN(const RedriveRoutes::Route route, routes_.route_of(letter));
    if (const std::string obstacle = obstacle_of(letter, route); !obstacle.empty()) {
      routes_.warn("a request to discard is not sent: " + obstacle);
      return {};
    }
    routes_.note_sent(letter, route);
    ++result_.sessions;
    result_.records += last - first + 1;
    result_.kept -= selection_ != nullptr ? last - first + 1 : 0;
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
  const RedriveOptions* const selection_;
  RedriveRoutes routes_;
  RedriveSender sender_;
  std::map<std::uint64_t, Session> sessions_;  // by QuarantineTicket::id
  DiscardResult result_;
};

}  // namespace
}  // namespace internal

Result<DiscardResult> discard_quarantined(Backend& log, const DiscardOptions& options) {
  return internal::Discard(log, options, nullptr).run();
}

Result<DiscardResult> discard_dead_letters(Backend& log, const RedriveOptions& options) {
  const DiscardOptions sessions{.topic = options.topic,
                                .session = options.filter.session,
                                .executes = options.executes,
                                .group = options.filter.group,
                                .target = options.target,
                                .on_warning = options.on_warning};
  return internal::Discard(log, sessions, &options).run();
}

}  // namespace weir
