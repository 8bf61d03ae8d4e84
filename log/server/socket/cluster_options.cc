#include "log/server/security/text_split.h"
#include "log/server/socket/node_settings.h"

#include <weir/log/cluster_options.h>
#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

namespace weir::log {
namespace {

template <class... Arguments>
Error invalid_cluster_option(fmt::format_string<Arguments...> text, Arguments&&... arguments) {
  return {Errc::kInvalidConfig, fmt::format(text, std::forward<Arguments>(arguments)...)};
}

Status check_cluster_id(const std::string& id) {
  constexpr std::string_view kLegal =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
  if (id.empty()) {
    return invalid_cluster_option(
        "a node needs --cluster-id, a name that is the same on all nodes");
  }
  if (id.size() > 200 || id.find_first_not_of(kLegal) != std::string::npos) {
    return invalid_cluster_option(
        "--cluster-id {} is not valid; use at most 200 letters, digits, '.', '_' and '-'",
        json_string(id));
  }
  return {};
}

Result<std::map<NodeId, Endpoint>> parse_voters(std::string_view text) {
  std::map<NodeId, Endpoint> voters;
  for (const std::string_view item : list_items(text, ',')) {
    const std::size_t at = std::min(item.find('@'), item.size());
    NodeId id = kNoNode;
    const bool has_id = std::from_chars(item.data(), item.data() + at, id).ptr == item.data() + at;
    const auto endpoint = at < item.size() ? parse_node_address(item.substr(at + 1)) : std::nullopt;
    if (!has_id || id < 0 || !endpoint) {
      return invalid_cluster_option(
          "--voters: {} is not a voter; write ID@HOST:PORT with an address that the other nodes "
          "can reach, such as 1@node1:9093",
          json_string(item));
    }
    const auto repeats = [&](const auto& other) {
      return other.first == id || other.second == *endpoint;
    };
    if (std::ranges::any_of(voters, repeats)) {
      return invalid_cluster_option(
          "--voters: {} repeats an id or an address; give each voter its own", item);
    }
    voters.emplace(id, *endpoint);
  }
  if (voters.empty()) {
    return invalid_cluster_option(
        "a node needs --voters, such as 1@node1:9093,2@node2:9093,3@node3:9093");
  }
  return voters;
}

Result<Endpoint> own_node_endpoint(const ClusterOptions& options,
                                   const std::map<NodeId, Endpoint>& voters) {
  if (options.node_address.empty()) {
    const auto own = voters.find(options.node_id);
    if (own == voters.end()) {
      return invalid_cluster_option(
          "node {} is not in --voters; add it there, or give its address with --node-address",
          options.node_id);
    }
    return own->second;
  }
  const std::optional<Endpoint> endpoint = parse_node_address(options.node_address);
  if (!endpoint) {
    return invalid_cluster_option(
        "--node-address {} is not valid; write HOST:PORT that the other nodes can reach",
        json_string(options.node_address));
  }
  for (const auto& [id, voter] : voters) {
    if (id != options.node_id && voter == *endpoint) {
      return invalid_cluster_option("--node-address {} belongs to voter {}; choose another one",
                                    options.node_address, id);
    }
  }
  return *endpoint;
}

}  // namespace

Result<NodeConfig> parse_cluster_options(const ClusterOptions& options) {
  WEIR_TRY(check_cluster_id(options.cluster_id));
  if (options.node_id < 0) {
    return invalid_cluster_option("a node needs --node-id, a number from 0 that no other node has");
  }
  NodeConfig config;
  WEIR_TRY_ASSIGN(config.voters, parse_voters(options.voters));
  WEIR_TRY_ASSIGN(config.node_endpoint, own_node_endpoint(options, config.voters));
  config.rack = options.rack;
  return config;
}

Status ClusterOptions::validate() const {
  const bool is_node = is_set() || !node_address.empty() || !rack.empty();
  return is_node ? parse_cluster_options(*this).status() : Status();
}

}  // namespace weir::log
