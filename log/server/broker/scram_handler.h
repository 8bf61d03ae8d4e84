#pragma once

#include "log/server/broker/call.h"
#include "log/server/broker/credential_source.h"
#include "log/server/broker/mode.h"

namespace weir::log::broker {

// Describes and changes SCRAM credentials (KIP-554). Those of the metadata log apply on every node.
// A user of the users file is described too, but only `weir user` can change it.
class ScramHandler {
 public:
  ScramHandler(const BrokerOptions& options, Mode& mode)
      : source_(options.credentials.get()), mode_(mode) {}

  protocol::DescribeUserScramCredentialsResponse describe(
      const protocol::DescribeUserScramCredentialsRequest& request, Call& call) const;
  void alter(const protocol::AlterUserScramCredentialsRequest& request, Call& call) const;

 private:
  using Request = protocol::AlterUserScramCredentialsRequest;

  // Checks the client's permission and this node's state, and reads the users file.
  Outcome begin(Operation operation, const Call& call, ScramCredentials& file_users) const;
  Outcome plan(const Request::Deletion& deletion, const ScramCredentials& file_users,
               std::vector<MetadataRecord>& records) const;
  Outcome plan(const Request::Upsertion& upsertion, const ScramCredentials& file_users,
               std::vector<MetadataRecord>& records) const;

  const CredentialSource* const source_;  // null: the requests are refused
  Mode& mode_;
};

}  // namespace weir::log::broker
