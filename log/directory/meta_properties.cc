#include "log/directory/meta_properties.h"

#include "log/format/record/text_fields.h"
#include "log/storage/partition/log_checkpoints.h"

#include <fmt/format.h>

#include <optional>

namespace weir::log {
namespace {

std::optional<std::string_view> find_property(std::string_view text, std::string_view key) {
  while (!text.empty()) {
    std::string_view line = take_field(text, '\n');
    if (take_field(line, '=') == key) {
      return take_field(line, '\r');
    }
  }
  return std::nullopt;
}

}  // namespace

std::string MetaProperties::encode() const {
  std::string text = fmt::format("{}{}\nnode.id={}\ndirectory.id={}\n", kOwnPropertiesPrefix,
                                 cluster_id, node_id, directory_id.to_string());
  if (role != ClusterRole::kNone) {
    text +=
        fmt::format("weir.cluster.role={}\n", role == ClusterRole::kFounder ? "founder" : "member");
  }
  return text;
}

Result<MetaProperties> MetaProperties::parse(std::string_view text, const std::string& path) {
  const std::optional<std::string_view> directory = find_property(text, "directory.id");
  if (find_property(text, "version") != "1" || !directory) {
    return Error(
        Errc::kCorrupt,
        fmt::format("{} has no 'version=1' or no 'directory.id'; restore it from a backup", path));
  }
  const Result<Uuid> id = Uuid::parse(directory->substr(0, 22));
  if (!id.ok()) {
    return Error(Errc::kCorrupt,
                 fmt::format("{} has a damaged 'directory.id' ({}); restore it from a backup", path,
                             id.error().message()));
  }
  MetaProperties properties{std::string(find_property(text, "cluster.id").value_or("")), kNodeId,
                            *id};
  if (const std::optional<std::string_view> name = find_property(text, "weir.cluster.role")) {
    properties.role = name == "founder" ? ClusterRole::kFounder : ClusterRole::kMember;
    if (!parse_natural(find_property(text, "node.id").value_or(""), &properties.node_id)) {
      return Error(Errc::kCorrupt,
                   fmt::format("{} has a damaged 'node.id'; restore it from a backup", path));
    }
  }
  return properties;
}

}  // namespace weir::log
