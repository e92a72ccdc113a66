// An application that uses Go's client; applications.py says what it is told.
//
//	client CONNECTION
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"io"
	"math"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/google/uuid"
	"github.com/kurrent-io/KurrentDB-Client-Go/kurrentdb"
)

var background = context.Background()

type event struct {
	Stream   string          `json:"stream,omitempty"`
	Number   uint64          `json:"number"`
	Position uint64          `json:"position"`
	ID       uuid.UUID       `json:"id"`
	Type     string          `json:"type"`
	Data     json.RawMessage `json:"data,omitempty"`
	Bytes    []byte          `json:"bytes,omitempty"`
	Metadata json.RawMessage `json:"metadata,omitempty"`
}

type command struct {
	Do       string
	Stream   string
	Expect   any
	Events   []event
	Back     bool
	Start    *uint64
	Count    uint64
	Streams  []string
	Event    event
	After    *uint64
	Prefixes []string
	Parts    []command
	Name     string
	Source   string
	Answers  []string
}

type answer map[string]any

func say(a answer) {
	json.NewEncoder(os.Stdout).Encode(a)
}

func (c command) state() kurrentdb.StreamState {
	switch expected := c.Expect.(type) {
	case float64:
		return kurrentdb.Revision(uint64(expected))
	case string:
		return map[string]kurrentdb.StreamState{
			"any": kurrentdb.Any{}, "none": kurrentdb.NoStream{}, "exists": kurrentdb.StreamExists{}}[expected]
	}
	return kurrentdb.Any{}
}

func newEvent(told event) kurrentdb.EventData {
	made := kurrentdb.EventData{EventID: told.ID, EventType: told.Type, Metadata: told.Metadata,
		ContentType: kurrentdb.ContentTypeJson, Data: told.Data}
	if told.Data == nil {
		made.ContentType, made.Data = kurrentdb.ContentTypeBinary, told.Bytes
	}
	return made
}

func shown(e *kurrentdb.RecordedEvent) event {
	made := event{Stream: e.StreamID, Number: e.EventNumber, Position: e.Position.Commit,
		ID: e.EventID, Type: e.EventType, Metadata: e.UserMetadata}
	if e.ContentType == "application/json" {
		made.Data = e.Data
	} else {
		made.Bytes = e.Data
	}
	return made
}

func newEvents(c command) (events []kurrentdb.EventData) {
	for _, each := range c.Events {
		events = append(events, newEvent(each))
	}
	return events
}

func write(client *kurrentdb.Client, c command) (answer, error) {
	written, err := client.AppendToStream(background, c.Stream,
		kurrentdb.AppendToStreamOptions{StreamState: c.state()}, newEvents(c)...)
	if err != nil {
		return nil, err
	}
	return answer{"number": written.NextExpectedVersion}, nil
}

func open(client *kurrentdb.Client, c command) (*kurrentdb.ReadStream, error) {
	direction, count := kurrentdb.Forwards, c.Count
	if c.Back {
		direction = kurrentdb.Backwards
	}
	if count == 0 {
		count = math.MaxUint64
	}
	if c.Stream == "" {
		options := kurrentdb.ReadAllOptions{Direction: direction}
		if c.Start != nil {
			options.From = kurrentdb.Position{Commit: *c.Start, Prepare: *c.Start}
		} else if c.Back {
			options.From = kurrentdb.End{}
		}
		return client.ReadAll(background, options, count)
	}
	options := kurrentdb.ReadStreamOptions{Direction: direction}
	if c.Start != nil {
		options.From = kurrentdb.Revision(*c.Start)
	} else if c.Back {
		options.From = kurrentdb.End{}
	}
	return client.ReadStream(background, c.Stream, options, count)
}

func read(client *kurrentdb.Client, c command) (answer, error) {
	found, err := open(client, c)
	if err != nil {
		return nil, err
	}
	defer found.Close()
	events := []event{}
	for {
		next, err := found.Recv()
		if errors.Is(err, io.EOF) {
			return answer{"events": events}, nil
		}
		if err != nil {
			return nil, err
		}
		events = append(events, shown(next.Event))
	}
}

func crowd(client *kurrentdb.Client, c command) (answer, error) {
	numbers, failures := make([]any, len(c.Streams)), make([]error, len(c.Streams))
	var all sync.WaitGroup
	for i, stream := range c.Streams {
		all.Add(1)
		go func() {
			defer all.Done()
			written, err := write(client, command{Stream: stream, Events: []event{c.Event}, Expect: "none"})
			numbers[i], failures[i] = written["number"], err
		}()
	}
	all.Wait()
	return answer{"numbers": numbers}, errors.Join(failures...)
}

func together(client *kurrentdb.Client, c command) (answer, error) {
	var requests []kurrentdb.AppendStreamRequest
	for _, part := range c.Parts {
		requests = append(requests, kurrentdb.AppendStreamRequest{StreamName: part.Stream,
			Events: slices.Values(newEvents(part)), ExpectedStreamState: part.state()})
	}
	written, err := client.MultiStreamAppend(background, slices.Values(requests))
	if err != nil {
		return nil, err
	}
	return answer{"position": written.Position}, nil
}

func project(client *kurrentdb.ProjectionClient, c command) (answer, error) {
	switch c.Do {
	case "project":
		return answer{}, client.Create(background, c.Name, c.Source, kurrentdb.CreateProjectionOptions{})
	case "computed":
		state, err := client.GetState(background, c.Name, kurrentdb.GetStateProjectionOptions{})
		return answer{"state": state}, err
	}
	if err := client.Disable(background, c.Name, kurrentdb.GenericProjectionOptions{}); err != nil {
		return nil, err
	}
	return answer{}, client.Delete(background, c.Name, kurrentdb.DeleteProjectionOptions{})
}

func group(client *kurrentdb.Client, c command) error {
	if c.Stream != "" {
		return client.CreatePersistentSubscription(background, c.Stream, c.Name,
			kurrentdb.PersistentStreamSubscriptionOptions{StartFrom: kurrentdb.Start{}})
	}
	return client.CreatePersistentSubscriptionToAll(background, c.Name, kurrentdb.PersistentAllSubscriptionOptions{
		Filter: &kurrentdb.SubscriptionFilter{Type: kurrentdb.StreamFilterType, Prefixes: c.Prefixes}})
}

func join(client *kurrentdb.Client, c command) (*kurrentdb.PersistentSubscription, error) {
	if c.Stream == "" {
		return client.SubscribeToPersistentSubscriptionToAll(background, c.Name, kurrentdb.SubscribeToPersistentSubscriptionOptions{})
	}
	return client.SubscribeToPersistentSubscription(background, c.Stream, c.Name, kurrentdb.SubscribeToPersistentSubscriptionOptions{})
}

func consume(client *kurrentdb.Client, c command) (answer, error) {
	messages, err := join(client, c)
	if err != nil {
		return nil, err
	}
	defer messages.Close()
	events, retries := []event{}, []int{}
	for _, told := range c.Answers {
		news := messages.Recv()
		if news.EventAppeared == nil {
			return nil, news.SubscriptionDropped.Error
		}
		message := news.EventAppeared.Event
		events, retries = append(events, shown(message.Event)), append(retries, news.EventAppeared.RetryCount)
		switch told {
		case "ack":
			err = messages.Ack(message)
		case "park":
			err = messages.Nack("as told", kurrentdb.NackActionPark, message)
		case "retry":
			err = messages.Nack("as told", kurrentdb.NackActionRetry, message)
		}
		if err != nil {
			return nil, err
		}
	}
	return answer{"events": events, "retries": retries}, nil
}

func subscribe(client *kurrentdb.Client, c command) (*kurrentdb.Subscription, error) {
	if c.Stream != "" {
		options := kurrentdb.SubscribeToStreamOptions{From: kurrentdb.Start{}}
		if c.After != nil {
			options.From = kurrentdb.Revision(*c.After)
		}
		return client.SubscribeToStream(background, c.Stream, options)
	}
	options := kurrentdb.SubscribeToAllOptions{From: kurrentdb.Start{},
		Filter: &kurrentdb.SubscriptionFilter{Type: kurrentdb.StreamFilterType, Prefixes: c.Prefixes}}
	if c.After != nil {
		options.From = kurrentdb.Position{Commit: *c.After, Prepare: *c.After}
	}
	return client.SubscribeToAll(background, options)
}

// Until the connection is lost; c then says where to go on.
func hear(subscription *kurrentdb.Subscription, c *command) error {
	defer subscription.Close()
	for {
		switch news := subscription.Recv(); {
		case news.SubscriptionDropped != nil:
			return news.SubscriptionDropped.Error
		case news.CaughtUp != nil:
			say(answer{"live": true})
		case news.CheckPointReached != nil:
			c.After = &news.CheckPointReached.Commit
			say(answer{"checkpoint": *c.After})
		case news.EventAppeared != nil:
			found := shown(news.EventAppeared.Event)
			c.After = &found.Position
			if c.Stream != "" {
				c.After = &found.Number
			}
			say(answer{"event": found})
		}
	}
}

func follow(client *kurrentdb.Client, c command) (answer, error) {
	for {
		subscription, err := subscribe(client, c)
		if err == nil {
			err = hear(subscription, &c)
		}
		say(answer{"lost": err.Error()})
		time.Sleep(200 * time.Millisecond)
	}
}

func do(client *kurrentdb.Client, c command) (answer, error) {
	switch c.Do {
	case "append":
		return write(client, c)
	case "read":
		return read(client, c)
	case "crowd":
		return crowd(client, c)
	case "together":
		return together(client, c)
	case "project", "computed", "unproject":
		return project(kurrentdb.NewProjectionClientFromExistingClient(client), c)
	case "follow":
		return follow(client, c)
	case "group":
		return answer{}, group(client, c)
	case "consume":
		return consume(client, c)
	case "replay":
		return answer{}, client.ReplayParkedMessages(background, c.Stream, c.Name, kurrentdb.ReplayParkedMessagesOptions{})
	case "delete":
		_, err := client.DeleteStream(background, c.Stream, kurrentdb.DeleteStreamOptions{StreamState: c.state()})
		return answer{}, err
	case "tombstone":
		_, err := client.TombstoneStream(background, c.Stream, kurrentdb.TombstoneStreamOptions{StreamState: c.state()})
		return answer{}, err
	case "keep":
		metadata := kurrentdb.StreamMetadata{}
		metadata.SetMaxCount(c.Count)
		_, err := client.SetStreamMetadata(background, c.Stream, kurrentdb.AppendToStreamOptions{}, metadata)
		return answer{}, err
	case "kept":
		metadata, err := client.GetStreamMetadata(background, c.Stream, kurrentdb.ReadStreamOptions{})
		if err != nil {
			return nil, err
		}
		return answer{"count": metadata.MaxCount()}, nil
	}
	panic(c.Do)
}

func explained(err error) answer {
	names := map[kurrentdb.ErrorCode]string{
		kurrentdb.ErrorCodeWrongExpectedVersion:   "wrong version",
		kurrentdb.ErrorCodeStreamRevisionConflict: "wrong version",
		kurrentdb.ErrorCodeResourceNotFound:       "no stream",
		kurrentdb.ErrorCodeStreamDeleted:          "tombstone",
		kurrentdb.ErrorCodeAccessDenied:           "denied"}
	var found *kurrentdb.Error
	if errors.As(err, &found) && names[found.Code()] != "" {
		return answer{"error": names[found.Code()], "text": err.Error()}
	}
	if strings.Contains(err.Error(), "WrongExpectedVersion") { // a deletion's has no code
		return answer{"error": "wrong version", "text": err.Error()}
	}
	return answer{"error": err.Error()}
}

func main() {
	settings, err := kurrentdb.ParseConnectionString(os.Args[1])
	if err != nil {
		panic(err)
	}
	if path := os.Getenv("TOKEN_FILE"); path != "" {
		settings.CredentialsProvider = func(context.Context) (*kurrentdb.Credentials, error) {
			token, err := os.ReadFile(path)
			return &kurrentdb.Credentials{BearerToken: string(token)}, err
		}
	}
	client, err := kurrentdb.NewClient(settings)
	if err != nil {
		panic(err)
	}
	lines := bufio.NewScanner(os.Stdin)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		var told command
		if err := json.Unmarshal(lines.Bytes(), &told); err != nil {
			panic(err)
		}
		done, err := do(client, told)
		if err != nil {
			done = explained(err)
		}
		say(done)
	}
}
