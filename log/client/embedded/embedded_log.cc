#include "log/client/embedded/embedded_group.h"
#include "log/client/embedded/embedded_log_state.h"
#include "log/client/embedded/embedded_sink.h"
#include "log/client/embedded/embedded_source.h"

#include <weir/log/embedded_log.h>

namespace weir::log {
EmbeddedLog::EmbeddedLog(std::unique_ptr<State> state) : state_(std::move(state)) {}

EmbeddedLog::~EmbeddedLog() = default;

Result<std::unique_ptr<EmbeddedLog>> EmbeddedLog::open(const std::string& path,
                                                       EmbeddedLogOptions options) {
  // Local, because the constructor is private.
  class OwnedLog final : public weir::internal::HostOwned, public EmbeddedLog {
   public:
    explicit OwnedLog(std::unique_ptr<State> opened) : EmbeddedLog(std::move(opened)) {}

   private:
    void abandon() override { close().ignore("the next start recovers the directory"); }
  };
  auto state = std::make_unique<State>();
  state->executor = OwnedLog::pin(options.executor);
  WEIR_TRY_ASSIGN(state->maintained, MaintainedDirectory::open(path, std::move(options)));
  state->directory = &state->maintained->directory();
  state->admin = std::make_unique<EmbeddedAdmin>(*state->directory);
  return std::unique_ptr<EmbeddedLog>(std::make_unique<OwnedLog>(std::move(state)));
}

Admin& EmbeddedLog::admin() {
  return *state_->admin;
}

Result<std::unique_ptr<RecordSource>> EmbeddedLog::make_source(const SourceOptions& options) {
  return std::unique_ptr<RecordSource>(
      std::make_unique<EmbeddedSource>(*state_->directory, options));
}

Result<std::unique_ptr<RecordSink>> EmbeddedLog::make_sink(const SinkOptions& options) {
  std::unique_ptr<TransactionSession> session;
  if (!options.transactional_id.empty()) {
    WEIR_TRY_ASSIGN(session,
                    TransactionSession::open(*state_->directory, options.transactional_id,
                                             options.transaction_timeout, options.block_max));
  }
  return std::unique_ptr<RecordSink>(
      std::make_unique<EmbeddedSink>(*state_->maintained, options, std::move(session)));
}

Result<std::unique_ptr<Group>> EmbeddedLog::make_group(const std::string& group_id) {
  return make_group_member(group_id, {});
}

Result<std::unique_ptr<Group>> EmbeddedLog::make_group_member(const std::string& group_id,
                                                              const GroupOptions& options) {
  return EmbeddedGroup::make(*state_->directory, group_id, options);
}

Result<std::size_t> EmbeddedLog::expire_offsets() {
  return state_->maintained->expire_offsets();
}

const RecoveryResult& EmbeddedLog::recovery() const {
  return state_->maintained->recovery();
}

std::vector<QuarantinedRange> EmbeddedLog::quarantined_ranges() const {
  return state_->directory->quarantined_ranges();
}

ScrubProgress EmbeddedLog::scrub_progress() const {
  return state_->directory->scrub_progress();
}

CleanerProgress EmbeddedLog::cleaner_progress() const {
  return state_->directory->cleaner_progress();
}

Status EmbeddedLog::compact_topic(const std::string& name) {
  return state_->directory->compact_topic(name);
}

const std::string& EmbeddedLog::state_directory() const {
  return state_->directory->layout().state;
}

Status EmbeddedLog::close() {
  WEIR_TRY(dynamic_cast<weir::internal::HostOwned&>(*this).check_attended());
  return state_->maintained->close();
}

}  // namespace weir::log
