package store

import "testing"

// TestPublicURL: the status and its page show this URL.
func TestPublicURL(t *testing.T) {
	for raw, want := range map[string]string{
		"s3://b/p?endpoint=https://ann:hunter2@minio.example:9000/x%3Ftoken=hunter2&use_path_style=true": "s3://b?prefix=p&endpoint=https://minio.example:9000&use_path_style=true",
		"gs://b?access_id=hunter2&private_key_path=/hunter2&grpc=true":                                   "gs://b?grpc=true",
		"file:///mnt/backups?create_dir=true":                                                            "file:///mnt/backups",
		"file:///mnt/backups?create_dir=true&prefix=p":                                                   "file:///mnt/backups?prefix=p",
	} {
		at, err := parse(raw)
		if err != nil {
			t.Fatal(err)
		}
		if got := (&Store{at: at}).PublicURL(); got != want || Validate(got) != nil {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
