#include <weir/operators/session_status.h>
#include <weir/runtime/http_endpoint.h>

namespace weir {

std::string state_folder_of(std::string_view group) {
  return group == "." || group == ".." ? "%2E" + std::string(group.substr(1)) : url_encoded(group);
}

}  // namespace weir
