#include "log/s3/signature_v4.h"

#include "log/format/record/sha256.h"

#include <weir/runtime/internal/text.h>
#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <array>
#include <chrono>
#include <openssl/evp.h>
#include <openssl/hmac.h>

namespace weir::log::s3 {
namespace {

using Digest = std::array<unsigned char, EVP_MAX_MD_SIZE>;

std::string percent_encoded(std::string_view text, std::string_view kept) {
  std::string out;
  for (const char c : text) {
    if ((c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
        kept.find(c) != std::string_view::npos) {
      out += c;
    } else {
      out += fmt::format("%{:02X}", static_cast<unsigned char>(c));
    }
  }
  return out;
}

std::string hmac_sha256(std::string_view key, std::string_view text) {
  Digest digest{};
  unsigned size = 0;
  HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
       reinterpret_cast<const unsigned char*>(text.data()), text.size(), digest.data(), &size);
  return {reinterpret_cast<const char*>(digest.data()), size};
}

}  // namespace

std::string encode_path(std::string_view path) {
  return percent_encoded(path, "-._~/");
}

std::string encode_query(const Fields& query) {
  std::string out;
  for (const auto& [name, value] : query) {
    out += fmt::format("{}{}={}", out.empty() ? "" : "&", name, percent_encoded(value, "-._~"));
  }
  return out;
}

std::string amz_date(Timestamp time) {
  const std::chrono::sys_seconds instant(std::chrono::seconds(time / 1000));
  const auto day = std::chrono::floor<std::chrono::days>(instant);
  const std::chrono::year_month_day date(day);
  const std::chrono::hh_mm_ss of_day(instant - day);
  return fmt::format("{:04}{:02}{:02}T{:02}{:02}{:02}Z", static_cast<int>(date.year()),
                     static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()),
                     of_day.hours().count(), of_day.minutes().count(), of_day.seconds().count());
}

std::string md5_base64(std::string_view bytes) {
  Digest digest{};
  unsigned size = 0;
  EVP_Digest(bytes.data(), bytes.size(), digest.data(), &size, EVP_md5(), nullptr);
  return weir::internal::to_base64({reinterpret_cast<const char*>(digest.data()), size});
}

std::string authorization(const SignedParts& request, const Credentials& credentials,
                          std::string_view region) {
  std::string lines;
  std::string names;
  for (const auto& [name, value] : request.headers) {
    lines += fmt::format("{}:{}\n", name, value);
    names += (names.empty() ? "" : ";") + name;
  }
  const std::string canonical =
      fmt::format("{}\n{}\n{}\n{}\n{}\n{}", request.method, request.path, request.query, lines,
                  names, request.headers.at("x-amz-content-sha256"));
  const std::string& time = request.headers.at("x-amz-date");
  const std::string_view date = std::string_view(time).substr(0, 8);
  const std::string scope = fmt::format("{}/{}/s3/aws4_request", date, region);
  std::string key = "AWS4" + credentials.secret_key;
  for (const std::string_view part : {date, region, std::string_view("s3")}) {
    key = hmac_sha256(key, part);
  }
  const std::string signature =
      hmac_sha256(hmac_sha256(key, "aws4_request"),
                  fmt::format("AWS4-HMAC-SHA256\n{}\n{}\n{}", time, scope, sha256_hex(canonical)));
  return fmt::format("AWS4-HMAC-SHA256 Credential={}/{},SignedHeaders={},Signature={}",
                     credentials.access_key, scope, names, hex_text(signature));
}

}  // namespace weir::log::s3
