#include "operators/app/assignment_runner.h"

#include <weir/runtime/logger.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <chrono>
#include <map>
#include <utility>

namespace weir::internal {
namespace {

constexpr Duration kAssignmentPoll = std::chrono::milliseconds(100);
constexpr Duration kAssignmentRetry = std::chrono::milliseconds(500);
constexpr Duration kAssignmentWarningInterval = std::chrono::seconds(10);
// The stream threads tell of each rebalance, so this is only a safeguard.
constexpr Duration kViewAgeMax = std::chrono::seconds(30);
// A hand-over continues only while the group can be described.
constexpr Duration kHandOverViewAgeMax = std::chrono::seconds(1);
// After that, the reader has lost its place, as in a topic that was created again.
constexpr Duration kReadBackMax = std::chrono::seconds(10);

using BoardState = AssignmentBoard::State;

void share_frontiers_among(const GroupView& view, BoardState& state) {
  std::map<std::size_t, std::uint32_t> ranks;
  for (std::uint32_t rank = 0; rank < view.members.size(); ++rank) {
    if (const std::optional<std::size_t> thread =
            state.claims.thread_of(view.members[rank].member_id)) {
      ranks.emplace(*thread, rank);
    }
  }
  const bool is_shared = ranks.size() < view.members.size();
  state.frontiers.set_ranks(is_shared ? std::move(ranks) : decltype(ranks)(),
                            static_cast<std::uint32_t>(view.members.size()));
}

}  // namespace

void AssignmentRunner::step(Duration /*timeout*/) {
  is_stopped_ = is_stopped_ || core_.tasks_stop();
  if (is_stopped_) {
    return;
  }
  const Duration timeout = core_.options().manual_stepping ? Duration::zero() : kAssignmentPoll;
  if (!core_.peers().has_rivals() || core_.now() < retry_at_) {
    core_.wait_for_news(timeout);
  } else if (Status done = run(timeout); !done.ok()) {
    handle(std::move(done).error());
  }
}

Status AssignmentRunner::run(Duration timeout) {
  if (topic_ == nullptr) {
    WEIR_TRY(open());
  }
  if (!is_leaving_ && core_.is_handing_over()) {
    is_leaving_ = true;
    WEIR_INFO("handing tasks over to the other instances before stopping application={}",
              core_.options().application_id);
    board_.change([](BoardState& state) { state.claims.set_leaving(); });
  }
  WEIR_TRY(read(timeout));
  WEIR_TRY(refresh_view());
  decide();
  WEIR_TRY(write());
  if (is_leaving_) {
    core_.continue_hand_over();
  }
  recall_silent_members();
  return {};
}

Status AssignmentRunner::open() {
  WEIR_TRY_ASSIGN(topic_, AssignmentTopic::open(core_.backend(), core_.options()));
  board_.change([this](BoardState& state) { state.claims.restart_reader(topic_->position()); });
  board_.set_waker([topic = topic_.get()] { topic->wake(); });
  reported_at_ = heard_all_at_ = core_.now();
  return {};
}

void AssignmentRunner::close() {
  board_.set_waker(nullptr);
  topic_.reset();
}

Status AssignmentRunner::read(Duration timeout) {
  WEIR_TRY_ASSIGN(std::vector<AssignmentMessage> messages, topic_->read(timeout));
  const MonotonicTime now = core_.now();
  bool has_frontier = false;
  const bool is_read_back = board_.with([&](BoardState& state) {
    for (AssignmentMessage& message : messages) {
      if (message.report.has_value()) {
        state.claims.receive(*std::move(message.report));
        state.has_changed = true;
      }
      for (const FrontierReport& frontier : message.frontiers) {
        if (message.layout == state.claims.layout() && state.frontiers.receive(frontier, now)) {
          has_frontier = true;
        }
      }
    }
    state.claims.advance_reader(topic_->position());
    return state.claims.is_read_back();
  });
  if (has_frontier) {
    core_.order().notify();
  }
  if (!is_read_back && now - reported_at_ > kReadBackMax) {
    return Error(Errc::kTimedOut, "a report was written, but has not been read back");
  }
  return {};
}

Status AssignmentRunner::refresh_view() {
  const Duration age = core_.now() - described_at_;
  const bool is_due = board_.with([&](BoardState& state) {
    return std::exchange(state.has_rebalanced, false) ||
           (state.claims.needs_view() && (state.has_changed || age >= kAssignmentPoll));
  });
  if (!is_due && age < (is_leaving_ ? kHandOverViewAgeMax : kViewAgeMax)) {
    return {};
  }
  WEIR_TRY_ASSIGN(GroupView view, core_.peers().describe(core_.options().application_id));
  described_at_ = core_.now();
  board_.with([&](BoardState& state) {
    state.claims.set_view(std::move(view));
    state.has_changed = true;
  });
  return {};
}

void AssignmentRunner::decide() {
  const bool has_changed = board_.with([this](BoardState& state) {
    if (!std::exchange(state.has_changed, false)) {
      return false;
    }
    state.has_report = true;
    if (std::optional<TaskClaims::Outlook> outlook = state.claims.decide()) {
      share_frontiers_among(outlook->view, state);
      state.outlook = std::make_shared<const TaskClaims::Outlook>(*std::move(outlook));
      failures_.end();
    } else if (state.outlook != nullptr && state.outlook->view.is_stable) {
      TaskClaims::Outlook outdated = *state.outlook;
      outdated.view.is_stable = false;
      state.outlook = std::make_shared<const TaskClaims::Outlook>(std::move(outdated));
    }
    silent_ =
        state.claims.needs_view() ? std::vector<std::string>() : state.claims.silent_members();
    return true;
  });
  if (has_changed) {
    board_.announce();
  }
}

// A new reader makes the others repeat their reports. The first time needs no warning, because a
// member that has stopped is silent until its session times out.
void AssignmentRunner::recall_silent_members() {
  const MonotonicTime now = core_.now();
  if (silent_.empty()) {
    heard_all_at_ = now;
    has_recalled_ = false;
  } else if (now - heard_all_at_ >= kAssignmentWarningInterval) {
    if (std::exchange(has_recalled_, true)) {
      WEIR_WARN(
          "no task can move until these members have reported their tasks or left the group; see "
          "their logs application={} members={}",
          core_.options().application_id, fmt::join(silent_, ","));
    }
    close();
  }
}

Status AssignmentRunner::write() {
  const AssignmentMessage message = board_.with([](BoardState& state) {
    return AssignmentMessage{.layout = state.claims.layout(),
                             .report = std::exchange(state.has_report, false)
                                           ? state.claims.next_report()
                                           : std::nullopt,
                             .frontiers = state.frontiers.take_unsent()};
  });
  if (message.report.has_value()) {
    reported_at_ = core_.now();
  } else if (message.frontiers.empty()) {
    return {};
  }
  return topic_->write(message);
}

void AssignmentRunner::handle(Error error) {
  close();
  const AppOptions& options = core_.options();
  const MonotonicTime now = core_.now();
  retry_at_ = now + kAssignmentRetry;
  if (error.code() == Errc::kUnauthorized) {
    WEIR_WARN(
        "topic {} may not be used, so tasks move between instances without their state; allow "
        "Create, Describe, DescribeConfigs, Read and Write on it, and restart application={} "
        "error=\"{}\"",
        assignment_topic_name(options.application_id), options.application_id, error.to_string());
    retry_at_ = MonotonicTime::max();
    core_.peers().renounce_claims();
  } else if (is_fatal(error.code()) ||
             failures_.add(now, std::chrono::milliseconds(options.task_timeout_ms))) {
    core_.fail(std::move(error).with_context("divide the tasks among the instances through topic " +
                                             assignment_topic_name(options.application_id)));
  } else if (now >= next_warning_) {
    next_warning_ = now + kAssignmentWarningInterval;
    WEIR_WARN("cannot use the assignment topic; retrying application={} error=\"{}\"",
              options.application_id, error.to_string());
  }
}

}  // namespace weir::internal
