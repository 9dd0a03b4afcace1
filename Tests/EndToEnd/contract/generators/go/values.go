// The steps of test_generated_values.py in Go.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"

	martlet "github.com/GIT_USER_ID/GIT_REPO_ID"
)

var ctx = context.Background()

func need(isTrue bool, what any) {
	if !isTrue {
		panic(what)
	}
}

func must[Result any](result Result, _ *http.Response, err error) Result {
	need(err == nil, err)
	return result
}

func outcome[Result any](_ Result, _ *http.Response, err error) string {
	var broken *url.Error
	if errors.As(err, &broken) {
		return "unknown"
	}
	if strings.Contains(fmt.Sprint(err), "empty list") {
		return "refused"
	}
	return fmt.Sprint(err)
}

func copyFile(kv *martlet.KVAPIService, name string) *os.File {
	file := must(kv.GetValue(ctx, "in/"+name).Execute())
	need(os.Remove(file.Name()) == nil, "the file has no name")
	must(kv.PutValue(ctx, "out/"+name).Body(file).Execute())
	return file
}

func main() {
	configuration := martlet.NewConfiguration()
	configuration.Servers = martlet.ServerConfigurations{{URL: os.Args[1]}}
	client := martlet.NewAPIClient(configuration)
	kv, key := client.KVAPI, "in/document"
	put := func(key string, value martlet.RawJSON) {
		must(kv.PutEntry(ctx).KvWrite(martlet.KvWrite{Key: &key, ValueJson: value}).Execute())
	}

	query := martlet.TableQuery{Prefix: &key, Select: []string{"_value"}}
	put("out/row", must(kv.RunQuery(ctx).TableQuery(query).Execute()).Rows[0]["_value"])
	entry := must(kv.GetEntry(ctx).Key(key).Encoding("json").Execute())
	put("out/entry", entry.ValueJson)
	copyFile(kv, "empty")
	file := copyFile(kv, "bytes")
	again := outcome(kv.PutValue(ctx, "out/bytes").Body(file).Execute())
	need(strings.Contains(again, "at its end"), again)
	need(os.Setenv("TMPDIR", os.DevNull) == nil, "temporary files are still possible")
	need(len(must(kv.GetValue(ctx, "in/bytes").Bytes())) == 256, "bytes are missing")

	txn := must(client.TransactionsAPI.BeginTxn(ctx).Execute()).TxnId
	must(kv.PatchValue(ctx, "out/merged").Body(martlet.RawJSON(`{"a":null}`)).Txn(txn).Execute())
	must(kv.DeleteValue(ctx, "out/deleted").Txn(txn).Execute())
	must(client.TransactionsAPI.CommitTxn(ctx, txn).Execute())

	changes := kv.ListChanges(ctx).OrPrefix(nil).Since(entry.GetVersion())
	for _, commit := range must(changes.OrKey([]string{"none", "in/empty"}).Execute()).Commits {
		fmt.Println("changes:", commit.Changes[0].GetKey())
	}
	fmt.Println("no prefix:", outcome(changes.Execute()))
	fmt.Println("no alternative:", outcome(kv.StreamQuery(ctx).Prefix(key).WhereAny(nil).Bytes()))
	page := must(kv.ScanKeys(ctx).Prefix("in/").Cursor("").Execute())
	fmt.Println("first page:", len(page.Entries))
	_, err := file.Seek(0, io.SeekStart)
	need(err == nil, err)
	lost := kv.PutValue(ctx, "lost").Body(file).IfNoneMatch("*")
	fmt.Println("lost put:", outcome(lost.Execute()))
	// net/http repeats a request only on a connection that it has used before.
	failed := outcome(kv.DeleteValue(ctx, "out/row").IfMatch(`"1"`).Execute())
	need(strings.HasPrefix(failed, "412"), failed)
	fmt.Println("lost delete:", outcome(kv.DeleteValue(ctx, "lost").IfMatch("*").Execute()))
}
