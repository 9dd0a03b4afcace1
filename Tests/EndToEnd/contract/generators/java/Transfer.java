import com.fasterxml.jackson.databind.DeserializationFeature;
import java.util.ArrayList;
import java.util.List;
import org.martlet.client.ApiClient;
import org.martlet.client.api.KvApi;
import org.martlet.client.api.TransactionsApi;
import org.martlet.client.model.*;

/** A transfer, and a scan that shows the moment before it, by the client that openapi-generator makes. */
public class Transfer {
    static void same(Object actual, Object expected) {
        if (!expected.equals(actual)) throw new AssertionError(actual + " is not " + expected);
    }

    static KvOp put(String key, int value) {
        return new KvOp().op(RawOpKind.PUT).key(key).value(String.valueOf(value));
    }

    static TransactionsApi.APIRunTxnRequest request(Txn txn) {
        return TransactionsApi.APIRunTxnRequest.newBuilder().txn(txn).build();
    }

    static List<String> pages(KvApi kv, KvPage page) throws Exception {
        List<String> found = new ArrayList<>();
        while (true) {
            for (KvEntry entry : page.getEntries()) found.add(entry.getKey() + "=" + entry.getValue());
            if (page.getNextCursor() == null) return found;
            page = kv.scanKeys(
                KvApi.APIScanKeysRequest.newBuilder().cursor(page.getNextCursor()).build());
        }
    }

    public static void main(String[] arguments) throws Exception {
        ApiClient client = new ApiClient();
        client.updateBaseUri(arguments[0]);
        client.setObjectMapper(
            client.getObjectMapper().enable(DeserializationFeature.USE_BIG_DECIMAL_FOR_FLOATS));
        KvApi kv = new KvApi(client);
        TransactionsApi transactions = new TransactionsApi(client);
        var accounts = KvApi.APIScanKeysRequest.newBuilder().prefix("java/").limit(1).build();

        transactions.runTxn(request(
            new Txn().addThenItem(put("java/ada", 100)).addThenItem(put("java/bob", 0))));
        KvPage before = kv.scanKeys(accounts);
        Txn transfer = new Txn()
            .addCompareItem(new KvComparison().key("java/ada").value("100"))
            .addThenItem(put("java/ada", 70))
            .addThenItem(put("java/bob", 30));
        same(transactions.runTxn(request(transfer)).getSucceeded(), true);
        same(transactions.runTxn(request(transfer)).getSucceeded(), false);

        same(pages(kv, before), List.of("java/ada=100", "java/bob=0"));
        same(pages(kv, kv.scanKeys(accounts)), List.of("java/ada=70", "java/bob=30"));

        var begin = TransactionsApi.APIBeginTxnRequest.newBuilder().build();
        String txn = transactions.beginTxn(begin).getTxnId();
        KvBatch batch = new KvBatch().addOpsItem(put("java/ada", 60));
        kv.runBatch(KvApi.APIRunBatchRequest.newBuilder().kvBatch(batch).txn(txn).build());
        var commit = TransactionsApi.APICommitTxnRequest.newBuilder().txnId(txn).build();
        same(transactions.commitTxn(commit).getState(), "committed");

        String digits = "12345678901234567890.1";
        KvOp row = new KvOp().op(RawOpKind.PUT).key("rows/1").value("{\"n\":" + digits + "}");
        transactions.runTxn(request(new Txn().addThenItem(row)));
        TableQuery query = new TableQuery().prefix("rows/")
            .addColumnsItem(new QueryColumn().name("n").type("decimal"));
        var page = kv.runQuery(KvApi.APIRunQueryRequest.newBuilder().tableQuery(query).build());
        same(page.getRows().get(0).get("n").toString(), digits);
        System.out.println("transferred");
    }
}
