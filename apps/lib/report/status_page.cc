#include "apps/lib/report/status_page.h"

#include <weir/runtime/internal/http_token.h>

#include <fmt/format.h>

#include <cstdlib>
#include <utility>

namespace weir::report {

Result<std::string> read_http_token() {
  constexpr const char* kVariable = "WEIR_HTTP_TOKEN_FILE";
  const char* path = std::getenv(kVariable);  // NOLINT(concurrency-mt-unsafe): never set by Weir
  if (path == nullptr || *path == '\0') {
    return std::string();
  }
  Result<std::string> token = weir::internal::read_token_file(path);
  if (!token.ok()) {
    return std::move(token).error().with_context(kVariable);
  }
  return token;
}

Result<HttpAnswer> get_status_page(const std::string& address, const std::string& target,
                                   Duration timeout, std::size_t bytes_max) {
  // It asks even without a readable token, because the instance may need none.
  const Result<std::string> token = read_http_token();
  Result<HttpAnswer> answer =
      http_get(address, target, timeout, bytes_max, token.ok() ? *token : std::string());
  if (answer.ok() && answer->status == 401) {
    return Error(Errc::kUnauthorized,
                 fmt::format("http://{} needs its token; {}", address,
                             token.ok() ? std::string("name the file that has it in the "
                                                      "environment variable WEIR_HTTP_TOKEN_FILE")
                                        : std::string(token.error().message())));
  }
  if (answer.ok() && answer->status == 403) {
    return Error(Errc::kUnauthorized,
                 fmt::format("http://{} serves only probes and metrics; to ask it, replace its "
                             "weir.http.pages=probes with a token in WEIR_HTTP_TOKEN_FILE",
                             address));
  }
  return answer;
}

}  // namespace weir::report
