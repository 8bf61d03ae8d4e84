#include "log/server/security/certificate_subject.h"

#include <weir/runtime/json_text.h>
#include <weir/runtime/result.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <memory>
#include <openssl/x509.h>
#include <optional>
#include <utility>

namespace weir::log {
namespace {

enum class JavaRelease { k17, kCurrent };

// RFC 2253, section 2.3. Every other attribute is written as its OID.
constexpr std::pair<int, std::string_view> kAttributeKeywords[] = {
    {NID_commonName, "CN"},
    {NID_localityName, "L"},
    {NID_stateOrProvinceName, "ST"},
    {NID_organizationName, "O"},
    {NID_organizationalUnitName, "OU"},
    {NID_countryName, "C"},
    {NID_streetAddress, "STREET"},
    {NID_domainComponent, "DC"},
    {NID_userId, "UID"}};

// Copies and frees a buffer that OpenSSL has allocated.
std::string take_openssl_bytes(unsigned char* bytes, int size) {
  std::string text;
  if (size > 0) {
    text.assign(reinterpret_cast<const char*>(bytes), static_cast<std::size_t>(size));
  }
  OPENSSL_free(bytes);
  return text;
}

std::string with_malformed_utf8_replaced(std::string_view bytes) {
  std::string text;
  while (!bytes.empty()) {
    std::size_t size = 1;
    while (size <= 4 && !is_utf8(bytes.substr(0, size))) {
      ++size;
    }
    text += size <= 4 ? bytes.substr(0, size) : "\xEF\xBF\xBD";
    bytes.remove_prefix(size <= 4 ? size : 1);
  }
  return text;
}

// nullopt for a type that Java writes in hexadecimal.
std::optional<std::string> attribute_string(const ASN1_STRING* value, JavaRelease release) {
  constexpr std::array kStringTypes{V_ASN1_PRINTABLESTRING, V_ASN1_UTF8STRING, V_ASN1_T61STRING,
                                    V_ASN1_IA5STRING, V_ASN1_BMPSTRING};
  if (std::ranges::count(kStringTypes, ASN1_STRING_type(value)) == 0) {
    return std::nullopt;
  }
  if (release == JavaRelease::k17) {
    return with_malformed_utf8_replaced(
        {reinterpret_cast<const char*>(ASN1_STRING_get0_data(value)),
         static_cast<std::size_t>(ASN1_STRING_length(value))});
  }
  unsigned char* bytes = nullptr;
  const int size = ASN1_STRING_to_UTF8(&bytes, value);
  return size < 0 ? std::nullopt : std::optional(take_openssl_bytes(bytes, size));
}

std::string escape_attribute(std::string_view value) {
  constexpr std::string_view kSpecial = ",=+<>#;\"\\";
  constexpr std::string_view kBlank = " \r";
  const std::size_t first = value.find_first_not_of(kBlank);
  const std::size_t last = value.find_last_not_of(kBlank);
  std::string text;
  for (std::size_t i = 0; i < value.size(); ++i) {
    if (value[i] == '\0') {
      text += "\\00";
      continue;
    }
    if (i < first || i > last || kSpecial.find(value[i]) != std::string_view::npos) {
      text += '\\';
    }
    text += value[i];
  }
  return text;
}

std::string attribute_der(const ASN1_STRING* value) {
  unsigned char* bytes = nullptr;
  const int size = i2d_ASN1_PRINTABLE(value, &bytes);
  return take_openssl_bytes(bytes, size);
}

std::string dotted_oid(const ASN1_OBJECT* type) {
  const int size = std::max(OBJ_obj2txt(nullptr, 0, type, 1), 0);
  std::string text(static_cast<std::size_t>(size) + 1, '\0');
  OBJ_obj2txt(text.data(), size + 1, type, 1);
  text.pop_back();
  return text;
}

std::string attribute_text(const X509_NAME_ENTRY* entry, JavaRelease release) {
  const ASN1_OBJECT* const type = X509_NAME_ENTRY_get_object(entry);
  const ASN1_STRING* const value = X509_NAME_ENTRY_get_data(entry);
  for (const auto& [nid, keyword] : kAttributeKeywords) {
    if (nid == OBJ_obj2nid(type)) {
      const std::optional<std::string> text = attribute_string(value, release);
      return text ? fmt::format("{}={}", keyword, escape_attribute(*text))
                  : fmt::format("{}=#{}", keyword, hex_text(attribute_der(value)));
    }
  }
  return fmt::format("{}=#{}", dotted_oid(type), hex_text(attribute_der(value)));
}

// The relative names are in reverse order, but the attributes within one are not.
std::string java_subject(const X509_NAME* subject, JavaRelease release) {
  std::vector<std::string> names;
  int current_set = -1;
  for (int i = 0; i < X509_NAME_entry_count(subject); ++i) {
    const X509_NAME_ENTRY* const entry = X509_NAME_get_entry(subject, i);
    const int set = X509_NAME_ENTRY_set(entry);
    if (std::exchange(current_set, set) != set) {
      names.emplace_back();
    } else {
      names.back() += '+';
    }
    names.back() += attribute_text(entry, release);
  }
  return fmt::format("{}", fmt::join(names.rbegin(), names.rend(), ","));
}

std::string openssl_subject(const X509_NAME* subject) {
  const std::unique_ptr<BIO, decltype(&BIO_free)> text(BIO_new(BIO_s_mem()), BIO_free);
  WEIR_ASSERT(text != nullptr);
  X509_NAME_print_ex(text.get(), subject, 0, XN_FLAG_RFC2253 & ~std::size_t{ASN1_STRFLGS_ESC_MSB});
  std::string name(BIO_ctrl_pending(text.get()), '\0');
  BIO_read(text.get(), name.data(), static_cast<int>(name.size()));
  return name;
}

}  // namespace

CertificateSubject CertificateSubject::of(const X509_NAME* subject) {
  CertificateSubject spelled{.name = java_subject(subject, JavaRelease::kCurrent)};
  for (const std::string& alias :
       {openssl_subject(subject), java_subject(subject, JavaRelease::k17)}) {
    if (alias != spelled.name && std::ranges::count(spelled.aliases, alias) == 0) {
      spelled.aliases.push_back(alias);
    }
  }
  return spelled;
}

}  // namespace weir::log
