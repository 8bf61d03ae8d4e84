#include "log/server/broker/backup_handler.h"

#include "log/cluster/node/backup_hold.h"
#include "log/directory/log_directory.h"
#include "log/server/broker/async_reply.h"

#include <algorithm>
#include <utility>

namespace weir::log::broker {
namespace {

using protocol::BackupResponse;

// Any failure but these is worth another cut.
BackupResponse backup_failure(const Error& failure) {
  BackupResponse response;
  response.error_code = failure.code() == Errc::kCorrupt        ? error::kCorruptMessage
                        : failure.code() == Errc::kUnsupported  ? error::kUnsupportedVersion
                        : failure.code() == Errc::kUnauthorized ? error::kClusterAuthorizationFailed
                                                                : error::kNotLeaderOrFollower;
  response.error_message = failure.message();
  return response;
}

BackupResponse read_from_cut(const protocol::BackupRequest& request, backup::PinnedCut& cut) {
  constexpr std::int32_t kReadBytesMax = 16 << 20;
  Result<protocol::Records> records =
      cut.read({request.topic_id, PartitionId(request.partition)}, Offset(request.offset),
               static_cast<std::size_t>(std::clamp(request.max_bytes, 1, kReadBytesMax)));
  if (!records.ok()) {
    return backup_failure(records.error());
  }
  BackupResponse response;
  response.records = *std::move(records);
  return response;
}

}  // namespace

BackupHandler::BackupHandler(LogDirectory& directory, const BrokerOptions& options)
    : directory_(directory),
      registry_(std::make_shared<backup::PinRegistry>(
          directory.options().seed ^ static_cast<std::uint64_t>(directory.clock().now()))),
      cluster_hold_(options.cluster == nullptr ? nullptr
                                               : std::make_shared<BackupHold>(*options.cluster)) {}

void BackupHandler::serve(const protocol::BackupRequest& request, Call& call) const {
  const auto action = static_cast<backup::Action>(request.action);
  const std::shared_ptr<backup::PinnedCut>& cut = call.session.backup_cut;
  if (!call.access.allows_cluster(Operation::kClusterAction)) {
    call.responder.send(backup_failure(
        Error(Errc::kUnauthorized,
              "a backup reads every topic, so it needs ClusterAction on the cluster")));
  } else if (action == backup::Action::kHold) {
    hold(call);
  } else if (action == backup::Action::kConfirm && cut != nullptr && !cut->is_pinned()) {
    confirm(call);
  } else if (action == backup::Action::kRead && cut != nullptr && cut->is_pinned()) {
    call.responder.send(read_from_cut(request, *cut));
  } else {
    call.responder.send(backup_failure(
        Error(Errc::kUnavailable, "the request is out of order; start a new cut with a hold")));
  }
}

void BackupHandler::hold(Call& call) const {
  std::shared_ptr<backup::PinnedCut>& cut = call.session.backup_cut;
  cut = std::make_shared<backup::PinnedCut>(registry_);
  AsyncReply<BackupResponse> reply(call);
  const auto done = reply.expect<Status>([&cut, &response = reply.response()](const Status& held) {
    if (!held.ok()) {
      response = backup_failure(held.error());
      cut.reset();
    }
  });
  if (cluster_hold_ != nullptr) {
    cluster_hold_->hold(cut, done);
  } else {
    done(backup::cut_directory(directory_, *cut));
  }
  reply.send();
}

void BackupHandler::confirm(Call& call) const {
  std::shared_ptr<backup::PinnedCut>& cut = call.session.backup_cut;
  AsyncReply<BackupResponse> reply(call);
  const auto done = reply.expect<Status>([&cut, &response = reply.response()](const Status& ended) {
    response = ended.ok() ? cut->pin() : backup_failure(ended.error());
    if (!ended.ok()) {
      cut.reset();
    }
  });
  if (cluster_hold_ != nullptr) {
    cluster_hold_->confirm(cut, done);
  } else {
    done(Status());
  }
  reply.send();
}

}  // namespace weir::log::broker
