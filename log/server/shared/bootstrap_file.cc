#include "log/server/shared/bootstrap_file.h"

#include "log/client/kafka/unix_socket.h"
#include "log/server/security/descriptor.h"
#include "log/server/security/text_split.h"
#include "log/server/socket/attach_socket.h"

#include <fmt/format.h>

#include <array>
#include <filesystem>

namespace weir::log {
namespace {

constexpr std::array<const char*, 3> kPublicClientProperties = {
    "security.protocol", "sasl.mechanism", "ssl.ca.location"};

// A user who may only read the directory cannot connect, and has to assume that it is.
bool is_socket_served(const std::string& path) {
  const Descriptor socket(kafka::open_unix_socket());
  const int failure = kafka::connect_unix_socket(socket.get(), join_path(path, kAttachSocket));
  return failure != ENOENT && failure != ECONNREFUSED;
}

}  // namespace

Status write_bootstrap_file(const std::string& path, const NodeAccess& access) {
  std::string text = fmt::format("cluster.id={}\nbootstrap.servers={}\n", access.cluster_id,
                                 access.bootstrap_servers);
  const std::map<std::string, std::string>& properties = access.kafka_options.properties;
  for (const std::string name : kPublicClientProperties) {
    if (const auto found = properties.find(name); found != properties.end()) {
      std::error_code ignored;  // readers have another working directory
      text += fmt::format("{}={}\n", name,
                          name.ends_with(".location")
                              ? std::filesystem::absolute(found->second, ignored).string()
                              : found->second);
    }
  }
  return replace_file_unsynced(posix_file_system(), join_path(path, kBootstrapFile), text);
}

void remove_bootstrap_file(const std::string& path) {
  posix_file_system()
      .remove_file(join_path(path, kBootstrapFile))
      .ignore("the file has no effect without the socket");
}

std::optional<NodeAccess> read_bootstrap_file(const std::string& path) {
  const std::string file = join_path(path, kBootstrapFile);
  // The socket is tried before the file is read, so that the text is not a crashed node's.
  if (!path_exists(posix_file_system(), file) || !is_socket_served(path)) {
    return std::nullopt;
  }
  const Result<std::string> text = read_file(posix_file_system(), file, 64U << 10U);
  if (!text.ok()) {
    return std::nullopt;
  }
  std::map<std::string, std::string> lines;
  for (const std::string_view line : split_at(*text, '\n')) {
    if (const std::size_t equals = line.find('='); equals != std::string_view::npos) {
      lines.emplace(line.substr(0, equals), line.substr(equals + 1));
    }
  }
  NodeAccess access{lines["cluster.id"], lines["bootstrap.servers"]};
  // Other properties could make librdkafka load code.
  for (const char* const name : kPublicClientProperties) {
    access.kafka_options.properties.insert(lines.extract(name));
  }
  return access;
}

}  // namespace weir::log
