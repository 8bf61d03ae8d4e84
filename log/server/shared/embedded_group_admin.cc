#include "log/client/embedded/embedded_log_state.h"
#include "log/directory/directory_share_groups.h"

#include <weir/log/group_admin.h>

#include <fmt/format.h>

namespace weir::log {
namespace {

class EmbeddedGroupAdmin final : public GroupAdmin {
 public:
  explicit EmbeddedGroupAdmin(LogDirectory& directory) : directory_(directory) {}

  Result<std::vector<std::string>> list_share_groups() override {
    WEIR_TRY(directory_.refresh());
    WEIR_TRY_ASSIGN(const std::vector<ListedGroup> all, directory_.groups().list());
    std::vector<std::string> ids;
    for (const ListedGroup& listed : all) {
      if (listed.type == GroupType::kShare) {
        ids.push_back(listed.group);
      }
    }
    return ids;
  }

  Result<std::optional<TypedGroup>> describe(const std::string& group) override {
    WEIR_TRY(directory_.refresh());
    WEIR_TRY_ASSIGN(const GroupSnapshot snapshot, directory_.groups().describe(group));
    if (snapshot.type == GroupType::kClassic) {
      return std::optional<TypedGroup>();
    }
    return std::optional(TypedGroup{
        snapshot.type == GroupType::kShare ? TypedGroup::Type::kShare : TypedGroup::Type::kConsumer,
        description_of(group, snapshot)});
  }

  Result<std::vector<ShareGroupOffset>> share_offsets(const std::string& group) override {
    WEIR_TRY(directory_.refresh());
    WEIR_TRY_ASSIGN(const auto all, DirectoryShareGroups(directory_.coordinators()).offsets(group));
    std::vector<ShareGroupOffset> offsets;
    for (const auto& [partition, state] : all) {
      WEIR_TRY(share_group_error(state.error_code, group));
      offsets.push_back({partition,
                         state.start == kNoOffset ? std::nullopt : std::optional(state.start),
                         state.lag < 0 ? std::nullopt : std::optional(state.lag)});
    }
    return offsets;
  }

  Status reset_share_offsets(const std::string& group,
                             std::span<const std::pair<TopicPartition, Offset>> starts) override {
    if (directory_.read_only()) {
      return Error(Errc::kReadOnly,
                   fmt::format("share group {} cannot be reset through a log that was opened for "
                               "reading",
                               group));
    }
    return DirectoryShareGroups(directory_.coordinators()).reset(group, starts);
  }

 private:
  LogDirectory& directory_;
};

}  // namespace

std::unique_ptr<GroupAdmin> GroupAdmin::open(EmbeddedLog& log) {
  return std::make_unique<EmbeddedGroupAdmin>(*log.state_->directory);
}

}  // namespace weir::log
