#include <weir/console/console.h>

#include <array>

namespace weir {
namespace {

using ConsoleProperty = Property<ConsoleOptions>;

const std::array kConsoleProperties{
    ConsoleProperty{
        .name = "weir.console.listen",
        .member = &ConsoleOptions::listen,
        .one_of = {},
        .doc = "[HOST:]PORT of the web console. The programs serve none unless it is set."},
    ConsoleProperty{
        .name = "weir.console.allow.writes",
        .member = &ConsoleOptions::allow_writes,
        .one_of = {},
        .doc = "Allow producing, resetting offsets, and redriving or discarding dead letters."},
    ConsoleProperty{.name = "weir.console.token.file",
                    .member = &ConsoleOptions::token_file,
                    .one_of = {},
                    .doc = "File with the access token; empty: a random token is printed."},
    ConsoleProperty{.name = "weir.console.allowed.hosts",
                    .member = &ConsoleOptions::allowed_hosts,
                    .one_of = {},
                    .doc = "Comma-separated host names under which browsers reach the console."},
    ConsoleProperty{.name = "weir.console.allow.plaintext",
                    .member = &ConsoleOptions::allow_plaintext,
                    .one_of = {},
                    .doc = "Allow an address other than loopback without TLS."},
    ConsoleProperty{
        .name = "weir.console.certificate.file",
        .member = &ConsoleOptions::certificate_file,
        .one_of = {},
        .doc = "PEM certificate chain; empty: the server's TLS settings, if it has any."},
    ConsoleProperty{.name = "weir.console.key.file",
                    .member = &ConsoleOptions::key_file,
                    .one_of = {},
                    .doc = "PEM private key; empty: it is in the certificate file."},
    ConsoleProperty{.name = "weir.console.scans.max",
                    .member = &ConsoleOptions::scans_max,
                    .min = 1,
                    .max = 64,
                    .one_of = {},
                    .doc = "Maximum number of record and store scans at the same time."}};

}  // namespace

Result<ConsoleOptions> ConsoleOptions::parse(const std::map<std::string, std::string>& given) {
  return parse_settings<ConsoleOptions>("console", kConsoleProperties, given);
}

std::vector<SettingDescription> console_settings() {
  return describe_settings<ConsoleOptions>(kConsoleProperties);
}

}  // namespace weir
