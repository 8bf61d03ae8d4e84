#include "apps/lib/console/answers.h"

#include <nlohmann/json.hpp>

namespace weir::console {
namespace {

int http_status_of(Errc code) {
  switch (code) {
    case Errc::kInvalidArgument:
    case Errc::kInvalidConfig:
    case Errc::kInvalidTopic:
    case Errc::kOffsetOutOfRange:
    case Errc::kRecordTooLarge:
    case Errc::kInvalidTimestamp:
    case Errc::kInvalidRecord:
      return 400;
    case Errc::kUnauthorized:
    case Errc::kReadOnly:
      return 403;
    case Errc::kUnknownTopic:
    case Errc::kNotFound:
      return 404;
    case Errc::kTopicExists:
    case Errc::kExists:
    case Errc::kLocked:
    case Errc::kFenced:
      return 409;
    case Errc::kExhausted:
      return 429;
    case Errc::kUnsupported:
      return 501;
    case Errc::kClosed:
      return 503;
    default:
      return is_retriable(code) ? 503 : 500;
  }
}

}  // namespace

HttpAnswer json_answer(int status, const report::Json& body) {
  return {.status = status,
          .content_type = "application/json",
          .body = report::json_text(body, report::WideIntegers::kStrings)};
}

HttpAnswer error_answer(const Error& error) {
  HttpAnswer answer = json_answer(http_status_of(error.code()),
                                  {{"error", error.message()}, {"code", errc_name(error.code())}});
  if (error.code() == Errc::kExhausted) {
    answer.headers["Retry-After"] = "1";
  }
  return answer;
}

HttpAnswer refusal_answer(int status, const std::string& message) {
  if (status == 404) {  // the endpoint's message would list every file
    return error_answer(
        Error(Errc::kNotFound, "there is no such page; api/v1/info lists the routes"));
  }
  const std::string_view code =
      status == 403 ? "FORBIDDEN"
                    : errc_name(status >= 500 ? Errc::kInternal : Errc::kInvalidArgument);
  return json_answer(status, {{"error", message}, {"code", code}});
}

}  // namespace weir::console
