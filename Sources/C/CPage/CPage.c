// See CPage.h. A test checks that every file of the page is listed here.
#include "CPage.h"

// #embed requires C23; the other C targets of the package use an older standard.
#pragma clang diagnostic ignored "-Wc23-extensions"

static const unsigned char access_js[] = {
#embed "../../Page/access.js"
};
static const unsigned char address_js[] = {
#embed "../../Page/address.js"
};
static const unsigned char api_js[] = {
#embed "../../Page/api.js"
};
static const unsigned char bytes_js[] = {
#embed "../../Page/bytes.js"
};
static const unsigned char charts_js[] = {
#embed "../../Page/charts.js"
};
static const unsigned char cluster_js[] = {
#embed "../../Page/cluster.js"
};
static const unsigned char dialog_js[] = {
#embed "../../Page/dialog.js"
};
static const unsigned char dom_js[] = {
#embed "../../Page/dom.js"
};
static const unsigned char edit_js[] = {
#embed "../../Page/keys/edit.js"
};
static const unsigned char events_js[] = {
#embed "../../Page/events.js"
};
static const unsigned char format_js[] = {
#embed "../../Page/format.js"
};
static const unsigned char heat_js[] = {
#embed "../../Page/heat.js"
};
static const unsigned char index_html[] = {
#embed "../../Page/index.html"
};
static const unsigned char indexes_js[] = {
#embed "../../Page/indexes.js"
};
static const unsigned char json_js[] = {
#embed "../../Page/keys/json.js"
};
static const unsigned char key_js[] = {
#embed "../../Page/keys/key.js"
};
static const unsigned char keys_js[] = {
#embed "../../Page/keys/keys.js"
};
static const unsigned char main_js[] = {
#embed "../../Page/main.js"
};
static const unsigned char martlet_js[] = {
#embed "../../JavaScript/martlet.js"
};
static const unsigned char martlet_arguments_js[] = {
#embed "../../JavaScript/martlet/arguments.js"
};
static const unsigned char martlet_attempt_js[] = {
#embed "../../JavaScript/martlet/attempt.js"
};
static const unsigned char martlet_connections_js[] = {
#embed "../../JavaScript/martlet/connections.js"
};
static const unsigned char martlet_credentials_js[] = {
#embed "../../JavaScript/martlet/credentials.js"
};
static const unsigned char martlet_errors_js[] = {
#embed "../../JavaScript/martlet/errors.js"
};
static const unsigned char martlet_follow_js[] = {
#embed "../../JavaScript/martlet/follow.js"
};
static const unsigned char martlet_indexes_js[] = {
#embed "../../JavaScript/martlet/indexes.js"
};
static const unsigned char martlet_json_js[] = {
#embed "../../JavaScript/martlet/json.js"
};
static const unsigned char martlet_locks_js[] = {
#embed "../../JavaScript/martlet/locks.js"
};
static const unsigned char martlet_operations_js[] = {
#embed "../../JavaScript/martlet/operations.js"
};
static const unsigned char martlet_queries_js[] = {
#embed "../../JavaScript/martlet/queries.js"
};
static const unsigned char martlet_reads_js[] = {
#embed "../../JavaScript/martlet/reads.js"
};
static const unsigned char martlet_renewal_js[] = {
#embed "../../JavaScript/martlet/renewal.js"
};
static const unsigned char martlet_transactions_js[] = {
#embed "../../JavaScript/martlet/transactions.js"
};
static const unsigned char martlet_transport_js[] = {
#embed "../../JavaScript/martlet/transport.js"
};
static const unsigned char martlet_values_js[] = {
#embed "../../JavaScript/martlet/values.js"
};
static const unsigned char martlet_waiting_js[] = {
#embed "../../JavaScript/martlet/waiting.js"
};
static const unsigned char martlet_watches_js[] = {
#embed "../../JavaScript/martlet/watches.js"
};
static const unsigned char metrics_js[] = {
#embed "../../Page/metrics.js"
};
static const unsigned char monitor_js[] = {
#embed "../../Page/monitor.js"
};
static const unsigned char overview_js[] = {
#embed "../../Page/overview.js"
};
static const unsigned char page_css[] = {
#embed "../../Page/page.css"
};
static const unsigned char parts_js[] = {
#embed "../../Page/parts.js"
};
static const unsigned char query_js[] = {
#embed "../../Page/keys/query.js"
};
static const unsigned char quotas_js[] = {
#embed "../../Page/quotas.js"
};
static const unsigned char regions_js[] = {
#embed "../../Page/regions.js"
};
static const unsigned char requests_js[] = {
#embed "../../Page/requests.js"
};
static const unsigned char signin_js[] = {
#embed "../../Page/signin.js"
};
static const unsigned char survival_js[] = {
#embed "../../Page/survival.js"
};
static const unsigned char table_js[] = {
#embed "../../Page/keys/table.js"
};
static const unsigned char token_js[] = {
#embed "../../Page/token.js"
};
static const unsigned char transactions_js[] = {
#embed "../../Page/transactions.js"
};
static const unsigned char undo_js[] = {
#embed "../../Page/keys/undo.js"
};
static const unsigned char values_js[] = {
#embed "../../Page/keys/values.js"
};

static const struct cpage_file files[] = {
    {"access.js", access_js, sizeof access_js},
    {"address.js", address_js, sizeof address_js},
    {"api.js", api_js, sizeof api_js},
    {"bytes.js", bytes_js, sizeof bytes_js},
    {"charts.js", charts_js, sizeof charts_js},
    {"cluster.js", cluster_js, sizeof cluster_js},
    {"dialog.js", dialog_js, sizeof dialog_js},
    {"dom.js", dom_js, sizeof dom_js},
    {"keys/edit.js", edit_js, sizeof edit_js},
    {"events.js", events_js, sizeof events_js},
    {"format.js", format_js, sizeof format_js},
    {"heat.js", heat_js, sizeof heat_js},
    {"index.html", index_html, sizeof index_html},
    {"indexes.js", indexes_js, sizeof indexes_js},
    {"keys/json.js", json_js, sizeof json_js},
    {"keys/key.js", key_js, sizeof key_js},
    {"keys/keys.js", keys_js, sizeof keys_js},
    {"main.js", main_js, sizeof main_js},
    {"martlet.js", martlet_js, sizeof martlet_js},
    {"martlet/arguments.js", martlet_arguments_js, sizeof martlet_arguments_js},
    {"martlet/attempt.js", martlet_attempt_js, sizeof martlet_attempt_js},
    {"martlet/connections.js", martlet_connections_js, sizeof martlet_connections_js},
    {"martlet/credentials.js", martlet_credentials_js, sizeof martlet_credentials_js},
    {"martlet/errors.js", martlet_errors_js, sizeof martlet_errors_js},
    {"martlet/follow.js", martlet_follow_js, sizeof martlet_follow_js},
    {"martlet/indexes.js", martlet_indexes_js, sizeof martlet_indexes_js},
    {"martlet/json.js", martlet_json_js, sizeof martlet_json_js},
    {"martlet/locks.js", martlet_locks_js, sizeof martlet_locks_js},
    {"martlet/operations.js", martlet_operations_js, sizeof martlet_operations_js},
    {"martlet/queries.js", martlet_queries_js, sizeof martlet_queries_js},
    {"martlet/reads.js", martlet_reads_js, sizeof martlet_reads_js},
    {"martlet/renewal.js", martlet_renewal_js, sizeof martlet_renewal_js},
    {"martlet/transactions.js", martlet_transactions_js, sizeof martlet_transactions_js},
    {"martlet/transport.js", martlet_transport_js, sizeof martlet_transport_js},
    {"martlet/values.js", martlet_values_js, sizeof martlet_values_js},
    {"martlet/waiting.js", martlet_waiting_js, sizeof martlet_waiting_js},
    {"martlet/watches.js", martlet_watches_js, sizeof martlet_watches_js},
    {"metrics.js", metrics_js, sizeof metrics_js},
    {"monitor.js", monitor_js, sizeof monitor_js},
    {"overview.js", overview_js, sizeof overview_js},
    {"page.css", page_css, sizeof page_css},
    {"parts.js", parts_js, sizeof parts_js},
    {"keys/query.js", query_js, sizeof query_js},
    {"quotas.js", quotas_js, sizeof quotas_js},
    {"regions.js", regions_js, sizeof regions_js},
    {"requests.js", requests_js, sizeof requests_js},
    {"signin.js", signin_js, sizeof signin_js},
    {"survival.js", survival_js, sizeof survival_js},
    {"keys/table.js", table_js, sizeof table_js},
    {"token.js", token_js, sizeof token_js},
    {"transactions.js", transactions_js, sizeof transactions_js},
    {"keys/undo.js", undo_js, sizeof undo_js},
    {"keys/values.js", values_js, sizeof values_js},
};

size_t cpage_count(void) { return sizeof files / sizeof files[0]; }

struct cpage_file cpage_at(size_t index) { return files[index]; }
