// A transfer, a scan, a query, a raw key and a refusal, by the client that openapi-generator makes.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"reflect"

	martlet "github.com/GIT_USER_ID/GIT_REPO_ID"
)

func same(actual, expected any) {
	if !reflect.DeepEqual(actual, expected) {
		panic(fmt.Sprintf("%v is not %v", actual, expected))
	}
}

func must[Result, Response any](result Result, _ Response, err error) Result {
	if err != nil {
		panic(err)
	}
	return result
}

func put(key, value string) martlet.KvOp {
	return martlet.KvOp{Op: martlet.RAWOPKIND_PUT, Key: &key, Value: &value}
}

func main() {
	configuration := martlet.NewConfiguration()
	configuration.Servers = martlet.ServerConfigurations{{URL: os.Args[1]}}
	client := martlet.NewAPIClient(configuration)
	ctx := context.Background()
	run := func(txn martlet.Txn) bool {
		return must(client.TransactionsAPI.RunTxn(ctx).Txn(txn).Execute()).Succeeded
	}
	pages := func(page *martlet.KvPage) (found []string) {
		for {
			for _, entry := range page.Entries {
				found = append(found, entry.GetKey()+"="+entry.GetValue())
			}
			if !page.HasNextCursor() {
				return found
			}
			page = must(client.KVAPI.ScanKeys(ctx).Cursor(page.GetNextCursor()).Execute())
		}
	}
	accounts := client.KVAPI.ScanKeys(ctx).Prefix("go/").Limit(1)

	run(martlet.Txn{Then: []martlet.KvOp{put("go/ada", "100"), put("go/bob", "0")}})
	before := must(accounts.Execute())
	transfer := martlet.Txn{
		Compare: []martlet.KvComparison{
			{Key: martlet.PtrString("go/ada"), Value: martlet.PtrString("100")},
		},
		Then: []martlet.KvOp{put("go/ada", "70"), put("go/bob", "30")},
	}
	same(run(transfer), true)
	same(run(transfer), false)
	same(pages(before), []string{"go/ada=100", "go/bob=0"})
	same(pages(must(accounts.Execute())), []string{"go/ada=70", "go/bob=30"})

	txn := must(client.TransactionsAPI.BeginTxn(ctx).Execute()).TxnId
	locked := must(client.KVAPI.GetEntry(ctx).Key("go/ada").Txn(txn).Lock(true).Execute())
	same(locked.GetValue(), "70")
	batch := martlet.KvBatch{Ops: []martlet.KvOp{put("go/ada", "60")}}
	must(client.KVAPI.RunBatch(ctx).KvBatch(batch).Txn(txn).Execute())
	same(must(client.TransactionsAPI.CommitTxn(ctx, txn).Execute()).State, "committed")

	digits := "12345678901234567890.1"
	run(martlet.Txn{Then: []martlet.KvOp{put("rows/1", `{"n":`+digits+`}`)}})
	query := martlet.TableQuery{
		Prefix:  martlet.PtrString("rows/"),
		Columns: []martlet.QueryColumn{{Name: "n", Type: "decimal"}},
	}
	rows := must(client.KVAPI.RunQuery(ctx).TableQuery(query).Execute()).Rows
	same(string(rows[0]["n"]), digits)

	key := "a/../b +é"
	write := martlet.RawWrite{Key: &key, Value: &key}
	must(client.RawAPI.RawPutEntry(ctx).RawWrite(write).Execute())
	same(must(client.RawAPI.RawGetEntry(ctx).Key(key).Execute()).GetValue(), key)

	post := `{"id":123456789012345678901234567890}`
	must(client.KVAPI.PatchValue(ctx, "post").Create(true).Body(martlet.RawJSON(post)).Execute())
	patched := must(client.KVAPI.GetEntry(ctx).Key("post").Encoding("json").Execute())
	same(string(patched.GetValueJson()), post)

	_, _, err := client.RawAPI.RawGetEntry(ctx).Key("missing").Execute()
	var refusal *martlet.GenericOpenAPIError
	same(errors.As(err, &refusal), true)
	same(refusal.Model().(martlet.Problem).Code, "key_not_found")
	_, err = client.KVAPI.HeadValue(ctx, "missing").Execute()
	same(err.Error(), "404 Not Found")
	fmt.Println("transferred")
}
