#include "log/client/kafka/bootstrap.h"

#include <sstream>

namespace weir::log::kafka {
namespace {

constexpr Duration kSecondOpinionTimeout = std::chrono::milliseconds(500);

BrokerAddresses bootstrap_addresses(std::string servers) {
  std::ranges::replace(servers, ',', ' ');
  std::istringstream in(servers);
  BrokerAddresses addresses;
  for (std::string server; in >> server;) {
    addresses.insert(broker_address(server));
  }
  return addresses;
}

// The name has the form [protocol://]host:port/id.
std::string responder_of(const rd_kafka_metadata_t& metadata) {
  const std::string name = text_of(metadata.orig_broker_name);
  const std::string server = name.substr(0, name.rfind('/'));
  return broker_address(server.substr(server.rfind('/') + 1));
}

// The brokers that one of `servers` lists. Empty if none responds in time.
BrokerAddresses second_opinion(const std::shared_ptr<ClientContext>& context,
                               const BrokerAddresses& servers) {
  if (servers.empty()) {
    return {};
  }
  const auto client =
      Client::create(context, {.required = {{"bootstrap.servers", server_list(servers)}}});
  if (!client.ok()) {
    return {};
  }
  const Result<MetadataPtr> metadata = (*client)->list_brokers(kSecondOpinionTimeout);
  return metadata.ok() ? brokers_of(**metadata) : BrokerAddresses();
}

}  // namespace

Result<std::unique_ptr<Client>> connect_first_client(const std::shared_ptr<ClientContext>& context,
                                                     const ClientSpec& spec) {
  const Duration timeout = context->config().api_timeout;
  WEIR_TRY_ASSIGN(auto client, Client::create(context, spec));
  WEIR_TRY_ASSIGN(const MetadataPtr first, client->await_brokers(timeout));
  const std::string responder = responder_of(*first);
  const BrokerAddresses listed = brokers_of(*first);
  BrokerAddresses others = bootstrap_addresses(context->config().bootstrap_servers);
  // A broker that is starting lists only itself.
  if (others.size() < 2 || listed.size() < 2 || !listed.contains(responder)) {
    return client;
  }
  context->prefer_servers(listed);
  others.erase(responder);
  const auto is_unlisted = [&listed](const std::string& address) {
    return !listed.contains(address);
  };
  const bool has_unlisted = std::erase_if(others, is_unlisted) > 0;
  const BrokerAddresses current = second_opinion(context, others);
  const bool is_outdated = current.size() >= 2 && !current.contains(responder);
  if (is_outdated) {
    context->prefer_servers(current);
  }
  // The client may also have connected to an unlisted server, and would send requests to it.
  if (is_outdated || has_unlisted) {
    WEIR_TRY_ASSIGN(client, Client::create(context, spec));
    WEIR_TRY(client->connect(timeout));
  }
  return client;
}

}  // namespace weir::log::kafka
