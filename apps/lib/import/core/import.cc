#include "apps/lib/export/core/outage.h"
#include "apps/lib/import/core/import_gate.h"
#include "apps/lib/import/core/import_reporter.h"
#include "apps/lib/import/core/topic_writer.h"

#include <weir/import/import.h>
#include <weir/runtime/assert.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <utility>

namespace weir {
namespace importing {
namespace {

constexpr Duration kReadWait = std::chrono::milliseconds(100);
constexpr Duration kImportTopicsCheck = std::chrono::seconds(10);
constexpr Duration kStandbyCheck = std::chrono::seconds(1);

using State = ImportReporter::State;

// Reads the source, and starts again from the stored position after each outage.
class ImportRun {
 public:
  ImportRun(Backend& log, ImportSource& source, const ImportOptions& options, ImportGate& gate)
      : log_(log),
        source_(source),
        options_(options),
        gate_(gate),
        reporter_(log, source, options),
        outage_(options.outage_max, options.follow),
        resyncs_(options.resync) {}

  Result<ImportProgress> run() {
    const Status outcome = attempt_until_done();
    if (is_responsible_ && (outcome.ok() || outcome.error().code() != Errc::kFenced)) {
      const bool is_finished = progress_.is_complete && !source_.retained_bytes();
      const State ended = is_finished ? State::kFinished : State::kStopped;
      reporter_.report(outcome.ok() ? ended : State::kFailed,
                       outcome.ok() ? "" : outcome.error().message());
    }
    if (!outcome.ok()) {
      return outcome.error();
    }
    return progress_;
  }

 private:
  Status attempt_until_done() {
    while (!options_.stop.stop_requested()) {
      Status status = attempt();
      if (!status.ok() && writer_) {
        status = writer_->explain(status.error());
      }
      source_.close();
      writer_.reset();
      if (status.ok() ||
          (options_.stop.stop_requested() && status.error().code() == Errc::kClosed)) {
        break;
      }
      WEIR_TRY(can_repeat(status.error().code()) ? pause(status.error()) : status);
    }
    return {};
  }

  // The next attempt explains a missing topic. A source that knows its reader keeps two imports
  // from fencing each other in turn.
  bool can_repeat(Errc code) const {
    return is_retriable(code) || code == Errc::kInvalidTxnState || code == Errc::kUnknownTopic ||
           (use_ != ImportSource::Use::kUnknown &&
            (code == Errc::kFenced || code == Errc::kLocked));
  }

  Status pause(const Error& error) {
    const bool is_standby = use_ == ImportSource::Use::kTaken && error.code() == Errc::kLocked;
    gate_.set_standby(is_standby);
    if (is_standby) {
      return stand_by(error);
    }
    WEIR_TRY_ASSIGN(const Duration wait, outage_.next_wait(error, "import"));
    WEIR_WARN("import {} is paused, retrying in {} ms: {}", options_.name,
              wait / std::chrono::milliseconds(1), error.message());
    progress_.is_paused = true;
    outage_cause_ = error.message();
    reporter_.report(State::kPaused, outage_cause_);
    report_progress();
    exporting::wait_unless_stopped(wait, options_.stop);
    return {};
  }

  Status stand_by(const Error& error) {
    WEIR_TRY_ASSIGN(const Duration wait, outage_.next_wait(error, "import"));
    if (std::exchange(is_responsible_, false)) {
      WEIR_WARN("{}; this one waits until it has ended", error.message());
    }
    progress_.has_started = true;
    report_progress();
    exporting::wait_unless_stopped(std::min(wait, kStandbyCheck), options_.stop);
    return {};
  }

  void report_progress() {
    progress_.retained_bytes = source_.retained_bytes();
    if (options_.on_progress) {
      options_.on_progress(progress_);
    }
  }

  Status check_free() {
    use_ = std::min(use_, ImportSource::Use::kFree);
    WEIR_TRY_ASSIGN(const auto seen,
                    ImportRecord::load(log_, options_.name, OpenTransactions::kIgnore));
    WEIR_TRY_ASSIGN(const bool is_restored,
                    seen ? seen->is_restored(log_.admin(), options_.name) : false);
    if (!seen || is_restored) {
      return {};
    }
    WEIR_TRY_ASSIGN(use_, source_.use_of(seen->position));
    if (use_ == ImportSource::Use::kTaken) {
      return Error(Errc::kLocked, fmt::format("another process runs import {} from {}",
                                              options_.name, source_.name()));
    }
    return {};
  }

  Status open() {
    WEIR_ASSERT(!writer_.has_value());
    WEIR_ASSERT(resyncs_ || !replaced_.has_value());
    WEIR_TRY(resyncs_ ? Status() : check_free());
    if (!std::exchange(is_responsible_, true)) {
      outage_.end();  // waiting for another process was no failure
    }
    gate_.set_standby(false);
    const PositionPlace place = ImportRecord::place_of(options_.name);
    WEIR_TRY_ASSIGN(auto fenced,
                    FencedWriter::open(log_, place,
                                       {.client_id = "weir-import",
                                        .batch_bytes = 256U << 10U,
                                        .buffer_bytes_max = 8U << 20U,
                                        .compression = {Codec::kLz4, {}},
                                        .transactional_id = "weir-import/" + options_.name,
                                        .transaction_timeout = options_.transaction_timeout}));
    WEIR_TRY_ASSIGN(auto stored, ImportRecord::load(log_, options_.name, OpenTransactions::kAwait));
    writer_.emplace(log_, options_, std::move(fenced), stored.value_or(ImportRecord()).topics);
    if (stored && resyncs_) {
      WEIR_TRY(source_.start_over(stored->position));
      writer_->start_over();
      replaced_ = std::exchange(stored, std::nullopt);
    }
    WEIR_TRY(writer_->open_topic(place.topic, {}).status());
    return source_.open(options_.name, stored ? std::optional(stored->position) : std::nullopt);
  }

  Result<bool> is_consistent() {
    return writer_->has_uncommitted() ? Result<bool>(false) : source_.is_consistent();
  }

  void arrive() { gate_.arrive({writer_->topics(), source_.stalled_topics()}); }

  Result<std::optional<std::string>> read() {
    WEIR_TRY_ASSIGN(const bool arrives, gate_.awaits_import() ? is_consistent() : false);
    if (arrives) {
      arrive();
    }
    if (gate_.pass(kReadWait)) {
      return source_.read(*writer_, kReadWait);
    }
    WEIR_TRY(source_.keep_alive());
    return std::optional<std::string>();
  }

  Status attempt() {
    WEIR_TRY(open());
    MonotonicTime checked_at = system_clock().monotonic();
    while (!options_.stop.stop_requested() && !progress_.is_complete) {
      WEIR_TRY_ASSIGN(const std::optional<std::string> position, read());
      if (const MonotonicTime now = system_clock().monotonic();
          now - checked_at >= kImportTopicsCheck) {
        WEIR_TRY(writer_->check_topics());
        checked_at = now;
      }
      WEIR_TRY(position ? commit(*position) : Status());
      if (progress_.is_paused && (position || source_.is_caught_up())) {
        WEIR_WARN("import {} has resumed", options_.name);
        progress_.is_paused = false;
      }
      progress_.has_started = true;
      progress_.is_complete = !options_.follow && source_.is_caught_up();
      if (progress_.is_complete && source_.supports_steps()) {
        WEIR_TRY_ASSIGN(progress_.is_complete, is_consistent());
      }
      if (!progress_.is_paused) {
        outage_.end();
        outage_cause_.clear();
      }
      reporter_.report(progress_.is_paused ? State::kPaused : State::kRunning, outage_cause_);
      report_progress();
    }
    if (progress_.is_complete) {
      WEIR_TRY(source_.check_complete());
      gate_.close();
      arrive();
    }
    return {};
  }

  // A resynchronization that the source refuses leaves the earlier position usable.
  Status release_replaced() {
    WEIR_TRY_ASSIGN(const bool is_restored, replaced_->is_restored(log_.admin(), options_.name));
    Status released = source_.release(replaced_->position, is_restored);
    replaced_.reset();
    if (!released.ok() && released.error().code() == Errc::kNotFound) {
      WEIR_WARN("{}", released.error().message());
      return {};
    }
    return released;
  }

  Status commit(const std::string& position) {
    WEIR_TRY(replaced_ ? release_replaced() : Status());
    WEIR_ASSERT(!replaced_.has_value());
    WEIR_TRY_ASSIGN(const std::uint64_t records, writer_->commit(position));
    progress_.imported += records;
    resyncs_ = false;
    if (use_ == ImportSource::Use::kUnknown) {
      WEIR_TRY_ASSIGN(use_, source_.use_of(position));
    }
    return source_.confirm(position);
  }

  Backend& log_;
  ImportSource& source_;
  const ImportOptions& options_;
  ImportGate& gate_;
  ImportReporter reporter_;
  exporting::Outage outage_;
  std::optional<TopicWriter> writer_;
  std::optional<ImportRecord> replaced_;  // by a resynchronization, until its first commit
  ImportProgress progress_;
  std::string outage_cause_;  // while it is paused
  ImportSource::Use use_ = ImportSource::Use::kUnknown;
  bool resyncs_;
  bool is_responsible_ = true;  // false while another process runs the import
};

Status check_import_name(const std::string& name) {
  const auto is_legal = [](char byte) {
    return std::isalnum(static_cast<unsigned char>(byte)) != 0 || byte == '.' || byte == '_' ||
           byte == '-';
  };
  constexpr std::size_t kNameBytesMax = 100;
  if (name.empty() || name.size() > kNameBytesMax || !std::ranges::all_of(name, is_legal)) {
    // The name is not repeated, because a misplaced connection string can hold a password.
    return Error(Errc::kInvalidArgument,
                 "the name of an import must have 1 to 100 of the characters [A-Za-z0-9._-]");
  }
  return {};
}

}  // namespace

Result<ImportProgress> run_gated_import(Backend& log, ImportSource& source,
                                        const ImportOptions& options, ImportGate& gate) {
  WEIR_TRY(check_import_name(options.name));
  return ImportRun(log, source, options, gate).run();
}

}  // namespace importing

Result<ImportProgress> run_import(Backend& log, ImportSource& source,
                                  const ImportOptions& options) {
  importing::ImportGate gate;
  return importing::run_gated_import(log, source, options, gate);
}

void add_import_metrics(const std::string& name, const ImportProgress& progress,
                        std::vector<MetricSample>& samples) {
  const std::string labels = metric_labels({{"import", name}});
  samples.push_back({"weir_import_records_total", labels, static_cast<double>(progress.imported),
                     MetricKind::kCounter, "Records that the import has committed."});
  samples.push_back({"weir_import_paused", labels, progress.is_paused ? 1.0 : 0.0,
                     MetricKind::kGauge, "1 while an outage pauses the import."});
  if (progress.retained_bytes) {
    samples.push_back({"weir_import_retained_bytes", labels,
                       static_cast<double>(*progress.retained_bytes), MetricKind::kGauge,
                       "Data that the source keeps for the import, such as PostgreSQL's WAL."});
  }
}

Status drop_import(Backend& log, ImportSource& source, const std::string& name) {
  using importing::ImportRecord;
  WEIR_TRY(importing::check_import_name(name));
  WEIR_TRY_ASSIGN(const auto stored,
                  ImportRecord::load(log, name, importing::OpenTransactions::kIgnore));
  if (!stored) {
    return Error(Errc::kNotFound,
                 fmt::format("this log has no position of import {}; check its name", name));
  }
  WEIR_TRY_ASSIGN(const bool is_restored, stored->is_restored(log.admin(), name));
  WEIR_TRY_ASSIGN(const auto use,
                  is_restored ? ImportSource::Use::kUnknown : source.use_of(stored->position));
  if (use == ImportSource::Use::kTaken) {
    return Error(Errc::kLocked, fmt::format("import {} is running; stop it first", name));
  }
  if (Status released = source.release(stored->position, is_restored); !released.ok()) {
    const Error& error = released.error();
    return error.code() != Errc::kNotFound
               ? error
               : Error(error.code(), fmt::format("{} If it is gone, run `weir group delete {}`",
                                                 error.message(), internal::import_group(name)));
  }
  log.admin().delete_group(internal::import_group(name)).ignore("it may not exist");
  return {};
}

}  // namespace weir
