#include "log/format/metadata/endpoint.h"

#include <fmt/format.h>

namespace weir::log {

std::string Endpoint::address() const {
  return host.find(':') == std::string::npos ? fmt::format("{}:{}", host, port)
                                             : fmt::format("[{}]:{}", host, port);
}

}  // namespace weir::log
