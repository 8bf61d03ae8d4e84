#include "log/client/common/sink_producer.h"
#include "log/client/embedded/embedded_producer.h"

#include <weir/log/shared_log.h>

namespace weir::log {
namespace {

Status check_producer_options(const ProducerOptions& options) {
  WEIR_TRY(check_ranges(options));
  if (!options.transactional_id.empty() &&
      (options.acks != Acks::kAll || !options.enable_idempotence)) {
    return Error(Errc::kInvalidConfig,
                 "producer: transactional.id needs enable.idempotence=true and acks=all");
  }
  return {};
}

}  // namespace

Producer::Producer(std::unique_ptr<ProducerCore> impl,
                   std::shared_ptr<const SerdeEnvironment> serdes)
    : serdes_(std::move(serdes)), impl_(std::move(impl)) {}
Producer::~Producer() = default;

Result<std::unique_ptr<Producer>> Producer::open(EmbeddedLog& log, ProducerOptions options) {
  WEIR_TRY(ProducerCore::check_process_of(log));
  if (log.state_->directory->read_only()) {
    return Error(Errc::kReadOnly, "a producer needs a log that was opened for writing");
  }
  WEIR_TRY(check_producer_options(options));
  LogDirectory& directory = *log.state_->directory;
  ProducerId id = kNoProducerId;
  if (options.transactional_id.empty() && options.enable_idempotence &&
      options.acks == Acks::kAll) {
    WEIR_TRY_ASSIGN(id, directory.next_producer_id());
  }
  auto serdes = options.serde_environment;
  auto core = std::make_unique<EmbeddedProducer>(directory, std::move(options), id);
  core->keep(log);
  return std::unique_ptr<Producer>(new Producer(std::move(core), std::move(serdes)));
}

Result<std::unique_ptr<Producer>> Producer::open(Backend& backend, ProducerOptions options) {
  WEIR_TRY(ProducerCore::check_process_of(backend));
  auto* shared = dynamic_cast<SharedLog*>(&backend);
  if (auto* embedded =
          shared != nullptr ? shared->embedded() : dynamic_cast<EmbeddedLog*>(&backend)) {
    return open(*embedded, std::move(options));
  }
  WEIR_TRY(check_producer_options(options));
  auto serdes = options.serde_environment;
  WEIR_TRY_ASSIGN(auto core, SinkProducer::open(backend, std::move(options)));
  core->keep(backend);
  return std::unique_ptr<Producer>(new Producer(std::move(core), std::move(serdes)));
}

Status Producer::send(const ProducerRecord& record, Callback done) {
  WEIR_TRY(impl_->check_process());
  return impl_->send(record, std::move(done), ProducerCore::Linger::kAsSet);
}
Result<Producer::Future> Producer::send_future(const ProducerRecord& record) {
  WEIR_TRY(impl_->check_process());
  return impl_->send_future(record, ProducerCore::Linger::kAsSet);
}
Result<RecordMetadata> Producer::send_sync(const ProducerRecord& record) {
  WEIR_TRY(impl_->check_process());
  return impl_->send_sync(record);
}
Status Producer::flush() {
  WEIR_TRY(impl_->check_attended());
  return impl_->flush();
}
Status Producer::close(Duration timeout) {
  WEIR_TRY(impl_->check_attended());
  return impl_->close(timeout);
}
Status Producer::init_transactions() {
  WEIR_TRY(impl_->check_process());
  return impl_->init_transactions();
}
Status Producer::begin_transaction() {
  WEIR_TRY(impl_->check_process());
  return impl_->begin_transaction();
}
Status Producer::send_offsets_to_transaction(std::span<const PartitionOffset> offsets,
                                             const GroupMetadata& group) {
  WEIR_TRY(impl_->check_process());
  return impl_->send_offsets(offsets, group);
}
Status Producer::commit_transaction() {
  WEIR_TRY(impl_->check_process());
  return impl_->end_transaction(true);
}
Status Producer::abort_transaction() {
  WEIR_TRY(impl_->check_process());
  return impl_->end_transaction(false);
}

}  // namespace weir::log
