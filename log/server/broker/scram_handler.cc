#include "log/server/broker/scram_handler.h"

#include "log/server/broker/async_reply.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <set>

namespace weir::log::broker {
namespace {

// A request with more changes is refused.
constexpr std::size_t kCredentialChangesMax = 1000;
constexpr std::size_t kStoredSaltBytesMax = 512;
// As in Kafka.
constexpr std::int32_t kStoredIterationsMin = 4096;
constexpr std::int32_t kStoredIterationsMax = 16'384;

Outcome check_scram_mechanism(std::int8_t mechanism) {
  if (mechanism == ScramMetadataRecord::kSha256 || mechanism == ScramMetadataRecord::kSha512) {
    return {};
  }
  return {error::kUnsupportedSaslMechanism, "use SCRAM-SHA-256 or SCRAM-SHA-512"};
}

Outcome user_of_file(const std::string& user) {
  return {error::kPolicyViolation,
          fmt::format("user {} is in weir.sasl.users.file, which takes precedence; change it with "
                      "`weir user` on every node, or delete it there first",
                      user)};
}

// The changes of one user take effect together, or none does.
struct UserChanges {
  Outcome outcome = {};
  std::set<std::int8_t> mechanisms = {};
  std::vector<MetadataRecord> records = {};
};

}  // namespace

Outcome ScramHandler::begin(Operation operation, const Call& call,
                            ScramCredentials& file_users) const {
  if (!call.access.allows_cluster(operation)) {
    return {error::kClusterAuthorizationFailed};
  }
  if (source_ == nullptr) {
    return {error::kSecurityDisabled, "this broker has no SASL users"};
  }
  if (!mode_.has_caught_up()) {
    return catching_up();
  }
  Result<ScramCredentials> users = source_->file_users();
  if (!users.ok()) {
    return {error::kInvalidConfig,
            fmt::format("weir.sasl.users.file: {}", users.error().message())};
  }
  file_users = *std::move(users);
  return {};
}

protocol::DescribeUserScramCredentialsResponse ScramHandler::describe(
    const protocol::DescribeUserScramCredentialsRequest& request, Call& call) const {
  protocol::DescribeUserScramCredentialsResponse response;
  ScramCredentials users;
  begin(Operation::kDescribe, call, users).store_in(response);
  if (response.error_code != error::kNone) {
    return response;
  }
  mode_.metadata().read([&users](const MetadataImage& image) {
    users.insert(image.scram_credentials().begin(), image.scram_credentials().end());
  });
  std::map<std::string_view, int> asked;
  if (request.users && !request.users->empty()) {
    for (const auto& user : *request.users) {
      ++asked[user.name];
    }
  } else {
    for (const auto& [name, credentials] : users) {
      asked[name] = 1;
    }
  }
  for (const auto& [name, count] : asked) {
    auto& result = response.results.emplace_back();
    result.user = name;
    const auto found = users.find(result.user);
    if (count > 1) {
      Outcome{error::kDuplicateResource, "the request names the user more than once"}.store_in(
          result);
    } else if (found == users.end()) {
      Outcome{error::kResourceNotFound, "the user has no credentials"}.store_in(result);
    } else {
      for (const auto& [mechanism, credential] : found->second) {
        result.credential_infos.push_back({mechanism, credential.iterations});
      }
    }
  }
  return response;
}

Outcome ScramHandler::plan(const Request::Deletion& deletion, const ScramCredentials& file_users,
                           std::vector<MetadataRecord>& records) const {
  const bool is_stored = mode_.metadata().read([&deletion](const MetadataImage& image) {
    const auto found = image.scram_credentials().find(deletion.name);
    return found != image.scram_credentials().end() && found->second.contains(deletion.mechanism);
  });
  if (is_stored) {
    records.emplace_back(RemoveScramMetadataRecord{deletion.name, deletion.mechanism});
    return {};
  }
  return file_users.contains(deletion.name)
             ? user_of_file(deletion.name)
             : Outcome{error::kResourceNotFound, "the user has no credential for this mechanism"};
}

Outcome ScramHandler::plan(const Request::Upsertion& upsertion, const ScramCredentials& file_users,
                           std::vector<MetadataRecord>& records) const {
  if (file_users.contains(upsertion.name)) {
    return user_of_file(upsertion.name);
  }
  if (upsertion.iterations < kStoredIterationsMin || upsertion.iterations > kStoredIterationsMax ||
      upsertion.salt.data.empty() || upsertion.salt.data.size() > kStoredSaltBytesMax) {
    return {error::kUnacceptableCredential,
            fmt::format("use {} to {} iterations and a salt of 1 to {} bytes", kStoredIterationsMin,
                        kStoredIterationsMax, kStoredSaltBytesMax)};
  }
  ScramMetadataRecord credential{.user = upsertion.name,
                                 .mechanism = upsertion.mechanism,
                                 .salt = upsertion.salt.data,
                                 .stored_key = {},
                                 .server_key = {},
                                 .iterations = upsertion.iterations};
  if (const Status derived = source_->derive_keys(upsertion.salted_password.data, credential);
      !derived.ok()) {
    return {error::kUnacceptableCredential, derived.error().message()};
  }
  records.emplace_back(std::move(credential));
  return {};
}

void ScramHandler::alter(const Request& request, Call& call) const {
  ScramCredentials file_users;
  Outcome whole = begin(Operation::kAlter, call, file_users);
  if (whole.ok() && request.deletions.size() + request.upsertions.size() > kCredentialChangesMax) {
    whole = {error::kInvalidRequest,
             fmt::format("change at most {} credentials at once", kCredentialChangesMax)};
  }
  std::map<std::string_view, UserChanges> users;
  const auto add = [&](const auto& change) {
    UserChanges& user = users.try_emplace(change.name, UserChanges{whole}).first->second;
    if (user.outcome.ok() && !user.mechanisms.insert(change.mechanism).second) {
      user.outcome = {error::kDuplicateResource, "the request changes a credential twice"};
    }
    if (user.outcome.ok()) {
      user.outcome = check_scram_mechanism(change.mechanism);
    }
    if (user.outcome.ok()) {
      user.outcome = plan(change, file_users, user.records);
    }
  };
  std::ranges::for_each(request.deletions, add);
  std::ranges::for_each(request.upsertions, add);

  AsyncReply<protocol::AlterUserScramCredentialsResponse> reply(call);
  auto& results = reply.response().results;
  std::vector<MetadataRecord> records;
  records.reserve(users.size());
  for (auto& [name, user] : users) {
    if (user.outcome.ok()) {
      std::ranges::move(user.records, std::back_inserter(records));
    }
    results.push_back({.user = std::string(name)});
    std::move(user.outcome).store_in(results.back());
  }
  if (!records.empty()) {
    mode_.change_settings(records, {}, reply.store_in_accepted(results));
  }
  reply.send();
}

}  // namespace weir::log::broker
