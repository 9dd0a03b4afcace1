import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.net.http.HttpClient;
import java.net.http.HttpResponse;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import org.martlet.client.ApiClient;
import org.martlet.client.ApiException;
import org.martlet.client.api.*;
import org.martlet.client.api.BackupsApi.*;
import org.martlet.client.api.KvApi.*;
import org.martlet.client.api.TransactionsApi.*;
import org.martlet.client.model.*;

/** The steps of test_generated_values.py in Java. */
public class Values {
    static KvApi kv;

    static Object outcome(Callable<?> call) throws Exception {
        try {
            return call.call();
        } catch (ApiException error) {
            if (error.getCause() instanceof IOException) return "unknown";
            return error.getMessage().contains("empty list") ? "refused" : error.getCode();
        }
    }

    static void put(String key, Object value) throws Exception {
        KvWrite write = new KvWrite().key(key).valueJson(value);
        kv.putEntry(APIPutEntryRequest.newBuilder().kvWrite(write).build());
    }

    static File copyFile(String name) throws Exception {
        File file = kv.getValue(APIGetValueRequest.newBuilder().key("in/" + name).build());
        kv.putValue(APIPutValueRequest.newBuilder().key("out/" + name).body(file).build());
        return file;
    }

    static void deleteAndRestore(BackupsApi backups, String key) throws Exception {
        File backup = backups.takeBackup(APITakeBackupRequest.newBuilder().prefix(key).build());
        var deletion = APIDeleteValueRequest.newBuilder().key(key);
        Transfer.same(outcome(() -> kv.deleteValue(deletion.ifMatch("\"1\"").build())), 412);
        kv.deleteValue(deletion.ifMatch("*").build());
        backups.restoreBackup(APIRestoreBackupRequest.newBuilder().body(backup).build());
    }

    static void takeSteps(TransactionsApi transactions) throws Exception {
        String txn = transactions.beginTxn(APIBeginTxnRequest.newBuilder().build()).getTxnId();
        var merge = APIPatchValueRequest.newBuilder().body(Collections.singletonMap("a", null));
        kv.patchValue(merge.key("out/merged").txn(txn).build());
        kv.deleteValue(APIDeleteValueRequest.newBuilder().key("out/deleted").txn(txn).build());
        transactions.commitTxn(APICommitTxnRequest.newBuilder().txnId(txn).build());
    }

    /** A program may override these two methods of the generator's own APIs. */
    static void overrideHelpers(ApiClient client) throws Exception {
        KvApi own = new KvApi(client) {
            @Override
            protected ApiException getApiException(String name, HttpResponse<InputStream> response)
                    throws IOException {
                return new ApiException(-super.getApiException(name, response).getCode(), name);
            }

            @Override
            public File downloadFileFromResponse(HttpResponse<InputStream> response, InputStream in)
                    throws ApiException {
                return new File(super.downloadFileFromResponse(response, in).length() + " bytes");
            }
        };
        var read = APIGetValueRequest.newBuilder();
        Transfer.same(own.getValue(read.key("in/bytes").build()).getName(), "256 bytes");
        Transfer.same(outcome(() -> own.getValue(read.key("none").build())), -404);
    }

    public static void main(String[] arguments) throws Exception {
        ApiClient client = new ApiClient();
        client.updateBaseUri(arguments[0]);
        kv = new KvApi(client);
        String key = "in/document";

        TableQuery query = new TableQuery().prefix(key).addSelectItem("_value");
        var rows = kv.runQuery(APIRunQueryRequest.newBuilder().tableQuery(query).build()).getRows();
        put("out/row", rows.get(0).get("_value"));
        var entry = kv.getEntry(APIGetEntryRequest.newBuilder().key(key).encoding("json").build());
        Transfer.same(((Map<?, ?>) entry.getValueJson()).get("price"), 19.99);
        put("out/entry", entry.getValueJson());
        copyFile("empty");
        File file = copyFile("bytes");
        overrideHelpers(client);
        takeSteps(new TransactionsApi(client));

        var feed = APIListChangesRequest.newBuilder().orPrefix(List.of()).since(entry.getVersion());
        var ofNothing = feed.build();
        var ofKeys = feed.orKey(List.of("none", "in/empty")).build();
        for (var commit : kv.listChanges(ofKeys).getCommits()) {
            System.out.println("changes: " + commit.getChanges().get(0).getKey());
        }
        System.out.println("no prefix: " + outcome(() -> kv.listChanges(ofNothing)));
        var lines = APIStreamQueryRequest.newBuilder().prefix(key).whereAny(List.of()).build();
        System.out.println("no alternative: " + outcome(() -> kv.streamQuery(lines)));
        var page = kv.scanKeys(APIScanKeysRequest.newBuilder().prefix("in/").cursor("").build());
        System.out.println("first page: " + page.getEntries().size());

        // Only the lost writes use the proxy, because it cannot follow an upgrade to HTTP/2.
        BackupsApi backups = new BackupsApi(client);
        client.updateBaseUri(arguments[1]);
        client.setHttpClientBuilder(HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1));
        kv = new KvApi(client);
        var write = APIPutValueRequest.newBuilder().key("lost").body(file).ifNoneMatch("*").build();
        System.out.println("lost put: " + outcome(() -> kv.putValue(write)));
        deleteAndRestore(backups, "out/bytes");
        var deletion = APIDeleteValueRequest.newBuilder().key("lost").ifMatch("*").build();
        System.out.println("lost delete: " + outcome(() -> kv.deleteValue(deletion)));
    }
}
