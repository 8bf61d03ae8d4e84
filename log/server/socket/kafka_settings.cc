#include "log/server/socket/kafka_settings.h"

#include "log/format/metadata/topic_defaults.h"
#include "log/server/security/text_split.h"

#include <weir/log/settings.h>
#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::log {
namespace {

struct Counterpart {
  std::string_view names;  // separated by spaces; "*" stands for any beginning or end
  std::string_view advice;
};

// The first match applies.
constexpr Counterpart kCounterparts[] = {
    {"log.dirs log.dir metadata.log.dir",
     "give one directory with --data; without it, the data is in ./weir-data"},
    {"node.id broker.id", "give a node's id with --node-id; a standalone server has the id 1"},
    {"controller.quorum.voters controller.quorum.bootstrap.servers zookeeper.*",
     "give the voters with --voters, and --cluster-id and --node-id; without them, the server is "
     "standalone and does not replicate"},
    {"process.roles", "every node is a broker, and those in --voters are also controllers"},
    {"controller.listener.names inter.broker.listener.name",
     "nodes connect at their address in --voters or --node-address, which is not in listeners, and "
     "security.inter.broker.protocol secures it"},
    {"sasl.mechanism.controller.protocol", "set sasl.mechanism.inter.broker.protocol"},
    {"controller.quorum.fetch.timeout.ms", "set controller.quorum.election.timeout.ms"},
    {"offsets.topic.replication.factor transaction.state.log.replication.factor",
     "internal topics have default.replication.factor replicas"},
    {"transaction.state.log.min.isr",
     "__transaction_state needs a majority of its replicas, unless you set min.insync.replicas on "
     "that topic"},
    {"offsets.topic.num.partitions transaction.state.log.num.partitions",
     "these topics get 50 partitions, unless a program sets "
     "EmbeddedLogOptions::offsets_partitions or transaction_partitions"},
    {"offsets.topic.* transaction.state.log.segment.bytes",
     "change the settings of the internal topic with: weir topic alter"},
    {"delete.topic.enable", "topics can always be deleted; deny the Delete operation with an ACL"},
    {"*sasl.jaas.config",
     "add the users to weir.sasl.users.file with `weir user add`, and give a node its own in "
     "weir.inter.broker.username and weir.inter.broker.password"},
    {"listener.name.*",
     "TLS and SASL settings apply to all listeners; write it without listener.name.NAME."},
    {"ssl.keystore.password", "the key store is a PEM file; set ssl.key.password for its key"},
    {"ssl.truststore.password", "the trust store is a PEM file, which has no password"},
    {"ssl.keystore.key ssl.keystore.certificate.chain ssl.truststore.certificates",
     "put the text in a file, and set ssl.keystore.location or ssl.truststore.location"},
    {"ssl.protocol ssl.enabled.protocols ssl.cipher.suites",
     "the server offers TLS 1.2 and 1.3 with OpenSSL's ciphers; restrict them in openssl.cnf"},
    {"ssl.endpoint.identification.algorithm", "nodes always verify each other's host names"},
    {"principal.builder.class", "set ssl.principal.mapping.rules"},
    {"sasl.kerberos.* sasl.oauthbearer.* delegation.token.*",
     "clients authenticate with PLAIN, SCRAM or a certificate"},
    {"max.connections.per.ip* max.connection.creation.rate",
     "only max.connections limits connections; limit single addresses in a firewall"},
    {"queued.max.request*", "weir.server.buffer.bytes limits the buffered requests"},
    {"replica.fetch.max.bytes", "set replica.fetch.response.max.bytes"},
    {"replica.selector.class", "consumers with client.rack always read from their broker.rack"},
    {"metric.reporters kafka.metrics.*", "set weir.http.listen to serve metrics for Prometheus"},
    {"remote.log.storage.manager.* remote.log.metadata.*",
     "tiered storage needs no plugin; give the bucket in the weir.remote settings"},
    {"log.flush.scheduler.interval.ms", "the topic setting weir.durability decides when to sync"},
    {"num.recovery.threads.per.data.dir num.replica.fetchers "
     "background.threads log.cleaner.threads log.cleaner.io.buffer.* socket.send.buffer.bytes "
     "socket.receive.buffer.bytes replica.socket.receive.buffer.bytes",
     "it only sizes Kafka's threads or buffers, so you can remove it"},
    {"share.coordinator.state.topic.replication.factor share.coordinator.state.topic.min.isr",
     "__share_group_state has default.replication.factor replicas, and needs a majority of them"},
};

bool matches_setting(std::string_view pattern, std::string_view name) {
  if (pattern.starts_with('*')) {
    return name.ends_with(pattern.substr(1));
  }
  return pattern.ends_with('*') ? name.starts_with(pattern.substr(0, pattern.size() - 1))
                                : name == pattern;
}

std::optional<std::string> counterpart_of(const std::string& name) {
  for (const Counterpart& counterpart : kCounterparts) {
    if (std::ranges::any_of(split_at(counterpart.names, ' '), [&name](std::string_view pattern) {
          return matches_setting(pattern, name);
        })) {
      return std::string(counterpart.advice);
    }
  }
  const std::vector<SettingDescription> of_log = log_settings();
  std::vector<std::string_view> names;
  names.reserve(of_log.size());
  for (const SettingDescription& setting : of_log) {
    names.push_back(setting.name);
  }
  const std::string nearest = nearest_name(name, names);
  if (nearest == name) {
    return "it is a setting of the log; pass it to EmbeddedLogOptions::set";
  }
  if (const TopicSynonym* synonym = synonym_of(name)) {
    return fmt::format("it is a topic setting, whose default is set by {}", synonym->broker_name);
  }
  return nearest.empty() ? std::nullopt
                         : std::optional(fmt::format("did you mean \"{}\"?", nearest));
}

}  // namespace

std::optional<std::string> advice_for_setting(const std::string& name) {
  const std::optional<std::string> advice = counterpart_of(name);
  return advice ? std::optional(fmt::format("{} is not a setting of the server; {}",
                                            json_string(name), *advice))
                : std::nullopt;
}

}  // namespace weir::log
